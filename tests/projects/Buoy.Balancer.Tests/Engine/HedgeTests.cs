using System.Net;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Logging;
using Buoy.Balancer.State;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Servers that do not answer a connect, beside others that do.</summary>
public sealed class HedgeTests
{
    /// <summary>Long enough that a stream that waits for a silent server fails its test.</summary>
    private static ProxyConfig Patient(ProxyConfig p) => p with { Timeouts = p.Timeouts with { Connect = 60_000 } };

    /// <summary>What its server says, when the client has left.</summary>
    private static string NameOf(Socket client)
    {
        using (client)
        {
            return Harness.ReadToEnd(client);
        }
    }

    [Theory]
    [InlineData("roundrobin", 1)]
    [InlineData("static-rr", 1)]
    [InlineData("leastconn", 1)]
    [InlineData("random", 1)]
    [InlineData("roundrobin", 4)]
    public void SilentServer_CostsNoConnection(string algorithm, int shards)
    {
        const int Count = 12;
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness([silent.Port, good.Port], shards: shards, backend: p => Patient(p) with
        {
            Balance = new BalanceConfig(algorithm, null),
        });
        int moved = 0;
        for (int i = 0; i < Count; i++)
        {
            Assert.Equal("good", NameOf(h.Connect()));
            SessionLog log = h.Logs.Next();
            Assert.Equal("--", log.Termination);
            Assert.Equal(1, log.Server);
            Assert.Equal(log.Redispatched ? 1 : 0, log.Retries);
            moved += log.Retries;
        }

        Assert.Equal(h.Server(0, Counter.Selected), moved);
        Assert.Equal(moved, h.Server(0, Counter.Redispatches));
        Assert.Equal(Count, h.Backend(Counter.SessionsTotal));
        Assert.Equal(Count, h.Server(1, Counter.SessionsTotal));
        foreach (var counter in (Counter[])[Counter.SessionsTotal, Counter.SessionsCurrent, Counter.ConnectErrors,
            Counter.Retries, Counter.BytesIn, Counter.LastSession])
        {
            Assert.Equal(0, h.Server(0, counter));
        }

        Assert.Equal(0, h.Backend(Counter.ConnectErrors));
        Assert.Equal(0, h.Server(1, Counter.SessionsCurrent));
        Assert.Equal(Count, good.Connections);
    }

    /// <summary>Two of three are gone: the third one is found.</summary>
    [Fact]
    public void SeveralSilentServers_AreAllPassedOver()
    {
        using var one = new SilentServer();
        using var two = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness([one.Port, two.Port, good.Port], backend: Patient);
        for (int i = 0; i < 6; i++)
        {
            Assert.Equal("good", NameOf(h.Connect()));
        }
    }

    /// <summary>
    /// Its process ended, and no check noticed yet: nobody waits a second for the next attempt at the same server.
    /// </summary>
    [Theory]
    [InlineData(ProxyMode.Tcp)]
    [InlineData(ProxyMode.Http)]
    public void ServerThatRefuses_CostsNoConnection(ProxyMode mode)
    {
        const string Answer = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nConnection: close\r\n\r\nok";
        using var good = Backend.Http(_ => Answer);
        using var h = new Harness([Harness.FreePort(), good.Port], mode, backend: p => Patient(p) with { Retries = 1 });
        int moved = 0;
        for (int i = 0; i < 4; i++)
        {
            string answer = h.Exchange("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            Assert.EndsWith("ok", answer, StringComparison.Ordinal);
            SessionLog log = h.Logs.Next();
            Assert.Equal(1, log.Server);
            Assert.Equal(log.Redispatched ? 1 : 0, log.Retries);
            moved += log.Retries;
        }

        Assert.Equal(0, h.Server(0, Counter.SessionsTotal));
        Assert.InRange(moved, 2, 4);
        Assert.Equal(moved, h.Backend(Counter.Redispatches));
        Assert.Equal(0, h.Backend(Counter.Retries));
        Assert.Equal(0, h.Backend(Counter.ConnectErrors));
    }

    /// <summary>
    /// Its process stops, or died with connections that it had taken. A TLS hello can be said again; whatever else a
    /// client says may have been heard.
    /// </summary>
    [Theory]
    [InlineData(true, false)]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public void ServerThatEndsWithoutAWord_CostsNoTlsClient(bool tls, bool earlyData)
    {
        const int Count = 6;
        byte[] said = [22, 3, 1, 0, 3, (byte)(tls ? 1 : 2), 0, 7, .. earlyData ? [23, 3, 3, 0, 1, 9] : (byte[])[]];
        using var dying = new Backend(static s => s.Receive(new byte[64]));
        using var good = Backend.Echo();
        using var h = new Harness([dying.Port, good.Port], backend: Patient);
        int answered = 0;
        for (int i = 0; i < Count; i++)
        {
            using var client = h.Connect();
            client.Send(said);
            var answer = new byte[64];
            int n = client.Receive(answer);
            if (n > 0)
            {
                answered++;
                Assert.Equal(said, answer[..n]);
                client.Send("more"u8);
                Assert.Equal(4, client.Receive(answer));
            }

            client.Shutdown(SocketShutdown.Both);
            _ = h.Logs.Next();
        }

        Assert.Equal(tls && !earlyData ? Count : Count / 2, answered);
        Assert.Equal(0, h.Server(0, Counter.SessionsCurrent));
        Assert.Equal(0, h.Server(1, Counter.SessionsCurrent));
    }

    /// <summary>Each server has its own name, and a stream that moves asks the next one for that one's.</summary>
    [Fact]
    public void ServerThatRefuses_ByTls_TheNextIsAskedForItsOwnName()
    {
        using var folder = new Control.Scratch();
        using var certificate = new Health.TestAuthority(folder.Folder).Issue("s", ["two.test"]);
        using var good = new Health.TlsServer(certificate, "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
        using var twin = new Balance.Twin(Servers(Harness.FreePort(), good.Port), alone: true);
        for (int i = 0; i < 2; i++)
        {
            Assert.EndsWith("ok", twin.Ours.Exchange(Request), StringComparison.Ordinal);
        }

        Assert.Equal(2, good.Heard.Count);
        Assert.All(good.Heard, heard => Assert.Contains("two.test", heard, StringComparison.Ordinal));
    }

    /// <summary>Who takes a connection and then fails at TLS is wrongly set up, which must be seen.</summary>
    [Fact]
    public void ServerThatFailsAtTls_IsNotHidden()
    {
        using var folder = new Control.Scratch();
        using var certificate = new Health.TestAuthority(folder.Folder).Issue("s", ["two.test"]);
        using var good = new Health.TlsServer(certificate, "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
        using var plain = Backend.Named("no TLS\r\n\r\n");
        using var twin = new Balance.Twin(Servers(plain.Port, good.Port), alone: true);
        Assert.StartsWith("HTTP/1.1 503", twin.Ours.Exchange(Request), StringComparison.Ordinal);
        Assert.Empty(good.Heard);
    }

    private const string Request = "GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n";

    private static string Servers(int one, int two) => $"""
        frontend f
          bind 127.0.0.1:PORT
          default_backend b
        backend b
          retries 1
          server s1 127.0.0.1:{one} ssl verify none sni str(one.test)
          server s2 127.0.0.1:{two} ssl verify none sni str(two.test)
        """;

    /// <summary>The next server may refuse: it is not the last one.</summary>
    [Fact]
    public void SilentServer_AndOneThatRefuses_CostNoConnection()
    {
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness([silent.Port, Harness.FreePort(), good.Port], backend: Patient);
        Assert.Equal("good", NameOf(h.Connect()));
        Assert.Equal(2, h.Logs.Next().Server);
    }

    /// <summary>
    /// The requests went nowhere yet, so that any of them may go to another server, whole and once.
    /// </summary>
    [Fact]
    public void Http_SilentServer_CostsNoRequest()
    {
        using var silent = new SilentServer();
        using var good = Backend.Http(head => head.StartsWith("POST", StringComparison.Ordinal)
            ? "" : $"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        using var h = new Harness([silent.Port, good.Port], ProxyMode.Http, backend: p => Patient(p) with
        {
            HttpReuse = HttpReuse.Never,
        });
        for (int i = 0; i < 4; i++)
        {
            string answer = h.Exchange("GET / HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
            Assert.EndsWith("\r\n\r\nok", answer, StringComparison.Ordinal);
            Assert.Equal(1, h.Logs.Next().Server);
        }

        Assert.Equal(0, h.Server(0, Counter.SessionsTotal));
        Assert.Equal(0, h.Server(0, Counter.BytesIn));
        Assert.Equal(h.Backend(Counter.BytesIn), h.Server(1, Counter.BytesIn));
    }

    /// <summary>Whoever belongs to a server stays with it, alive or not.</summary>
    [Theory]
    [InlineData("source")]
    [InlineData("hash")]
    public void KeyOfAClient_IsNeverServedElsewhere(string algorithm)
    {
        using var one = new SilentServer();
        using var two = new SilentServer();
        using var h = new Harness([one.Port, two.Port], backend: p => p with
        {
            Balance = new BalanceConfig(algorithm, null), Retries = 0, Timeouts = p.Timeouts with { Connect = 700 },
        });
        using var c = h.Connect();
        Assert.Equal("", Harness.ReadToEnd(c));
        Assert.Equal("sC", h.Logs.Next().Termination);
        Assert.Equal(1, h.Backend(Counter.ConnectAttempts));
    }

    /// <summary>A cookie's server is silent: the client waits for it, as long as the configuration says.</summary>
    [Fact]
    public void Cookie_IsNeverServedElsewhere()
    {
        using var silent = new SilentServer();
        using var good = Backend.Http(_ => "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok");
        using var h = new Harness([silent.Port, good.Port], ProxyMode.Http, backend: p => p with
        {
            Cookie = new CookieConfig("S") { Mode = CookieMode.Insert }, Retries = 1,
            Timeouts = p.Timeouts with { Connect = 400 },
        }, server: s => s with { Cookie = s.Name });
        string answer = h.Exchange("GET / HTTP/1.1\r\nHost: x\r\nCookie: S=s1\r\nConnection: close\r\n\r\n");
        Assert.StartsWith("HTTP/1.1 503", answer, StringComparison.Ordinal);
        Assert.Equal(0, good.Connections);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void BalanceFirst_StaysOnTheFirstServer(bool refuses)
    {
        using var silent = new SilentServer();
        using var second = Backend.Named("second");
        using var h = new Harness([refuses ? Harness.FreePort() : silent.Port, second.Port], backend: p => p with
        {
            Balance = new BalanceConfig("first", null), Retries = 1, Timeouts = p.Timeouts with { Connect = 500 },
        });
        Assert.Equal("", NameOf(h.Connect()));
        Assert.Equal(0, second.Connections);
    }

    [Theory]
    [InlineData("10m", false)]
    [InlineData("4s", true)]
    public void Observe_CountsAHedgedConnect_OnlyAtItsTimeout(string timeout, bool down)
    {
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var twin = Checked(good, $"""
            timeout connect {timeout}
            server a 127.0.0.1:{silent.Port} check port {good.Port} observe layer4 error-limit 1 on-error mark-down
            """);
        Assert.Equal("good", NameOf(twin.Ours.Open()));
        Assert.Equal(down, SpinWait.SpinUntil(() => Stat(twin).Contains(",DOWN"), down ? 30_000 : 500));
    }

    [Fact]
    public void Hedge_StartsNoHealthCheck()
    {
        using var checks = Backend.Named("");
        using var good = Backend.Named("good");
        using var twin = Checked(good, $"server a 127.0.0.1:{Harness.FreePort()} check port {checks.Port} fall 1");
        checks.StopAccepting();
        Assert.Equal("good", NameOf(twin.Ours.Open()));
        Assert.False(SpinWait.SpinUntil(() => Stat(twin).Contains(",DOWN"), 500));
    }

    /// <summary>The first server has passed a check, and its next one is an hour away.</summary>
    private static Balance.Twin Checked(Backend other, string first)
    {
        var twin = new Balance.Twin(
            $"listen l\nbind 127.0.0.1:PORT\n{first} inter 1h\nserver b 127.0.0.1:{other.Port}\n",
            defaults: "mode tcp\n", alone: true);
        Assert.True(SpinWait.SpinUntil(() => Stat(twin).Contains(",L4OK"), 30_000));
        return twin;
    }

    private static string Stat(Balance.Twin twin) => twin.Ours.Cli("show stat");

    /// <summary>Who wants one attempt gets one.</summary>
    [Fact]
    public void WithoutRetries_NobodyElseIsAsked()
    {
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness([silent.Port, good.Port], backend: p => p with
        {
            Retries = 0, Timeouts = p.Timeouts with { Connect = 700 },
        });
        using var c = h.Connect();
        Assert.Equal("", Harness.ReadToEnd(c));
        Assert.Equal(0, good.Connections);
    }

    /// <summary>A farm that is dead as a whole is not asked more often than its clients come.</summary>
    [Fact]
    [Long(Tier.RealTime)]
    public void AllServersSilent_AreAskedOncePerClient()
    {
        const int Count = 30;
        SilentServer[] all = [new(), new(), new()];
        using var h = new Harness([.. all.Select(s => s.Port)], backend: p => p with
        {
            Retries = 1, Timeouts = p.Timeouts with { Connect = 1000 },
        });
        var clients = Enumerable.Range(0, Count).Select(_ => h.Connect()).ToList();
        clients.ForEach(c => Assert.Equal("", Harness.ReadToEnd(c)));
        for (int i = 0; i < Count; i++)
        {
            Assert.Equal("sC", h.Logs.Next().Termination);
        }

        // Each has an attempt and a retry. Beside those every server is tried in place of the others, once.
        Assert.InRange(h.Backend(Counter.ConnectAttempts), 2 * Count, (2 * Count) + (2 * all.Length));
        Assert.Equal(Count, h.Backend(Counter.ConnectErrors));
        Array.ForEach(all, s => s.Dispose());
    }

    /// <summary>Places at servers are given back: with one place each, and more clients than that.</summary>
    [Fact]
    public void MaxConn_HoldsAndIsGivenBack()
    {
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness(
            [silent.Port, good.Port], backend: p => Patient(p) with
            {
                Timeouts = p.Timeouts with { Connect = 60_000, Queue = 60_000 },
            },
            server: s => s with { MaxConn = 1 });
        var names = new System.Collections.Concurrent.ConcurrentBag<string>();
        Thread[] clients =
            [.. Enumerable.Range(0, 12).Select(_ => Harness.Spawn(() => names.Add(NameOf(h.Connect()))))];
        Array.ForEach(clients, c => c.Join());
        Assert.Equal(Enumerable.Repeat("good", clients.Length), names);
        Assert.Equal(1, h.Server(1, Counter.SessionsMax));
    }

    /// <summary>A backup is for when the others are known to be down, not for when one is slow.</summary>
    [Fact]
    public void Backup_IsNotAskedInstead()
    {
        using var silent = new SilentServer();
        using var backup = Backend.Named("backup");
        using var h = new Harness(
            [silent.Port, backup.Port], backend: p => p with
            {
                Retries = 1, Timeouts = p.Timeouts with { Connect = 400 },
            },
            server: s => s with { Backup = s.Index == 1 });
        using var c = h.Connect();
        Assert.Equal("", Harness.ReadToEnd(c));
        Assert.Equal(0, backup.Connections);
    }

    /// <summary>The client gave up while two servers were asked: nothing of it stays behind.</summary>
    [Fact]
    public void ClientLeaves_WhileServersAreAsked()
    {
        SilentServer[] all = [new(), new()];
        using var h = new Harness([.. all.Select(s => s.Port)], backend: Patient, server: s => s with { MaxConn = 5 });
        using (var c = h.Connect())
        {
            SpinWait.SpinUntil(() => h.Backend(Counter.ConnectAttempts) == 2, 30_000);
            Assert.Equal(2, h.Backend(Counter.ConnectAttempts));
            Sockets.Reset(c);
        }

        Assert.Equal("CC", h.Logs.Next().Termination);
        Assert.Equal(0, h.Server(0, Counter.SessionsCurrent) + h.Server(1, Counter.SessionsCurrent));
        Array.ForEach(all, s => s.Dispose());
    }

    /// <summary>Whoever answers again is a server as any other.</summary>
    [Fact]
    public void SilentServer_ThatAnswersAgain_TakesItsShare()
    {
        using var silent = new SilentServer();
        using var good = Backend.Named("good");
        using var h = new Harness([silent.Port, good.Port], backend: Patient);
        Assert.Equal("good", NameOf(h.Connect()));
        silent.Serve("back");
        var seen = new HashSet<string>();
        SpinWait.SpinUntil(() => seen.Add(NameOf(h.Connect())) && seen.Contains("back"), 30_000);
        Assert.Contains("back", seen);
    }

    private static class Sockets
    {
        public static void Reset(Socket s)
        {
            s.LingerState = new LingerOption(true, 0);
            s.Close();
        }
    }

    /// <summary>A full queue drops what comes: no answer at all, as from a machine that is gone.</summary>
    private sealed class SilentServer : IDisposable
    {
        private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        private readonly List<Socket> _fillers = [];

        public SilentServer()
        {
            _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
            _listener.Listen(0);
            for (int i = 0; i < 3; i++)
            {
                var s = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                s.Blocking = false;
                _fillers.Add(s);
                try
                {
                    s.Connect(_listener.LocalEndPoint!);
                }
                catch (SocketException e) when (e.SocketErrorCode is SocketError.WouldBlock or SocketError.InProgress)
                {
                    // In the queue, or before it.
                }
            }
        }

        public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

        /// <summary>From now on it answers with its name.</summary>
        public void Serve(string name)
        {
            _fillers.ForEach(s => s.Dispose());
            _listener.Listen(100);
            Harness.Spawn(() =>
            {
                try
                {
                    while (true)
                    {
                        using var s = _listener.Accept();
                        s.Send(Encoding.ASCII.GetBytes(name));
                        s.Shutdown(SocketShutdown.Send);
                    }
                }
                catch (Exception e) when (e is SocketException or ObjectDisposedException)
                {
                    // Disposed: the test is over.
                }
            });
        }

        public void Dispose()
        {
            _listener.Dispose();
            _fillers.ForEach(s => s.Dispose());
        }
    }
}

/// <summary>How long servers are waited for.</summary>
public sealed class ServerReachTests
{
    [Fact]
    public void Patience_FollowsTheWayToTheServer()
    {
        var reach = new ServerLatency(2);
        Assert.Equal(300, reach.HedgeDelay(0, 1000));
        reach.OnConnected(0, 0);
        Assert.Equal(30, reach.HedgeDelay(0, 1000));

        // It moved further away, and one answer is enough to know.
        reach.OnConnected(0, 200);
        Assert.Equal(600, reach.HedgeDelay(0, 1000));

        // Only the second attempt of the kernel got an answer: that says nothing of the way.
        reach.OnConnected(0, 1001);
        Assert.Equal(600, reach.HedgeDelay(0, 1000));
        for (int i = 0; i < 60; i++)
        {
            reach.OnConnected(0, 1);
        }

        Assert.Equal(30, reach.HedgeDelay(0, 1000));
        Assert.Equal(300, reach.HedgeDelay(1, 1000));
    }

    [Fact]
    public void SilentServer_IsNotWaitedFor_UntilItAnswers()
    {
        var reach = new ServerLatency(1);
        reach.Missed(0, 1000);
        Assert.True(reach.IsUnresponsive(0, 1001));
        Assert.Equal(0, reach.HedgeDelay(0, 1001));
        Assert.False(reach.IsUnresponsive(0, 6000));
        reach.Missed(0, 6000);
        reach.OnConnected(0, 3);
        Assert.False(reach.IsUnresponsive(0, 6001));
    }
}
