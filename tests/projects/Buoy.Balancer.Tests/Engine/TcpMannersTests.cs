using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using Buoy.Balancer.Tests.Balance;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>
/// TCP streams whose sides close, reset, half-close and pause, beside the original: how the session is logged and
/// counted, and that nothing of it stays. What happens on one side counts for both.
/// </summary>
public sealed class TcpMannersTests
{
    private const int Large = 8 << 20;
    private const string Tcp = "  mode tcp\n  option tcplog\n";

    /// <summary>
    /// What the two ends do once the server has the client's first byte. The steps wait for each other.
    /// </summary>
    private static readonly Dictionary<string, Action<Socket, Socket>> Manners = new()
    {
        ["client closes, then the server answers at length"] = (client, server) =>
        {
            client.Dispose();
            Assert.Equal(0, server.Receive(new byte[9]));
            SendUntilBroken(server);
        },
        ["client closes with an answer unread"] = (client, server) =>
        {
            server.Send(new byte[9]);
            Assert.True(client.Poll(30_000_000, SelectMode.SelectRead));
            client.Dispose();
            ReadAll(server);
        },
        ["client resets"] = (client, server) =>
        {
            Reset(client);
            ReadAll(server);
        },
        ["client resets while a long answer waits for it"] = (client, server) =>
        {
            Fill(server);
            Reset(client);
            SendUntilBroken(server);
        },
        ["client half-closes, then resets in a long answer"] = (client, server) =>
        {
            client.Shutdown(SocketShutdown.Send);
            Assert.Equal(0, server.Receive(new byte[9]));
            Fill(server);
            Reset(client);
            SendUntilBroken(server);
        },
        ["client half-closes and reads to the end"] = (client, server) =>
        {
            client.Shutdown(SocketShutdown.Send);
            Assert.Equal(0, server.Receive(new byte[9]));
            var sender = Harness.Spawn(() =>
            {
                server.Send(new byte[Large]);
                server.Dispose();
            });
            Assert.Equal(Large, ReadAll(client));
            sender.Join();
        },
        ["server half-closes, the client goes on"] = (client, server) =>
        {
            server.Send("bye"u8);
            server.Shutdown(SocketShutdown.Send);
            Assert.Equal(3, ReadAll(client));
            client.Send(new byte[1000]);
            client.Dispose();
            Assert.Equal(1000, ReadAll(server));
        },
        ["server closes, the client sends at length"] = (client, server) =>
        {
            server.Send("bye"u8);
            server.Dispose();
            Assert.True(client.Poll(30_000_000, SelectMode.SelectRead));
            SendUntilBroken(client);
        },
        ["server resets"] = (client, server) =>
        {
            Reset(server);
            ReadAll(client);
        },
    };

    public static TheoryData<string, string> Cases()
    {
        var cases = new TheoryData<string, string>();
        foreach (string manner in Manners.Keys)
        {
            cases.Add(manner, "");
            cases.Add(manner, "  option splice-auto\n");
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    [Long(Tier.Compare)]
    public void Session_EndsOnBothSides_AsInTheOriginal(string manner, string options)
    {
        using var accepted = new BlockingCollection<Socket>();
        using var done = new ManualResetEventSlim();
        using var backend = new Backend(s =>
        {
            if (s.Receive(new byte[1]) == 1)
            {
                accepted.Add(s);
                done.Wait();
            }
        });
        using var twin = new Twin(
            $"listen f\n  bind 127.0.0.1:PORT\n{options}  server s1 127.0.0.1:{backend.Port}\n", defaults: Tcp);
        twin.Same(side =>
        {
            var log = side == twin.Ours ? twin.OurLog : twin.HaproxyLog;
            side.Cli("clear counters all");
            using var client = side.Open();
            string name = $"{client.LocalEndPoint} ";
            client.Send([1]);
            Assert.True(accepted.TryTake(out var server, 30_000));
            Manners[manner](client, server!);
            Assert.True(
                SpinWait.SpinUntil(() => Column(side, 4) == 0, TimeSpan.FromSeconds(30)),
                $"the session stays with {(side == twin.Ours ? "ours" : "the original")}");
            return $"{log.WaitFor(name).Split(" f/s1 ")[1].Split(' ')[2]}, client aborted {Column(side, 49) > 0}, "
                + $"server aborted {Column(side, 50) > 0}";
        });
        done.Set();
    }

    /// <summary>
    /// The original waits for the server's time-out here, and the session holds its place until then.
    /// </summary>
    [Fact]
    [Long(Tier.RealTime)]
    public void Client_GoneWhileItsUploadWaits_EndsTheSession()
    {
        using var accepted = new BlockingCollection<Socket>();
        using var done = new ManualResetEventSlim();
        using var backend = new Backend(s =>
        {
            accepted.Add(s);
            done.Wait();
        });
        using var h = new Harness([backend.Port]);
        var client = h.Connect();
        Fill(client);
        Assert.True(accepted.TryTake(out var server, 30_000));
        Reset(client);
        Assert.Equal("CD", h.Logs.Next().Termination);

        // What it got is not the whole: the server is told by a reset.
        Assert.Throws<SocketException>(() =>
        {
            while (server.Receive(new byte[65536]) > 0)
            {
            }
        });
        done.Set();
    }

    /// <summary>While one side takes nothing, the other may be silent for longer than its time-out.</summary>
    [Theory]
    [InlineData("timeout server 400", true)]
    [InlineData("timeout client 400", false)]
    [Long(Tier.Compare)]
    public void Pause_OfOneSide_IsNotTheOthers(string timeout, bool download)
    {
        using var accepted = new BlockingCollection<Socket>();
        using var done = new ManualResetEventSlim();
        using var backend = new Backend(s =>
        {
            if (s.Receive(new byte[1]) == 1)
            {
                accepted.Add(s);
                done.Wait();
            }
        });
        using var twin = new Twin(
            $"listen f\n  bind 127.0.0.1:PORT\n  {timeout}\n  server s1 127.0.0.1:{backend.Port}\n", defaults: Tcp);
        twin.Same(side =>
        {
            using var client = side.Open();
            client.Send([1]);
            Assert.True(accepted.TryTake(out var server, 30_000));
            var (sender, reader) = download ? (server!, client) : (client, server!);
            long sent = Fill(sender);
            Thread.Sleep(1200); // three times the time-out: the pause is what this is about
            var rest = Harness.Spawn(() =>
            {
                sender.Blocking = true;
                sender.Send(new byte[1000]);
                sender.Shutdown(SocketShutdown.Send);
            });
            Assert.Equal(sent + 1000, ReadAll(reader));
            rest.Join();
            return "all of it";
        });
        done.Set();
    }

    /// <summary>A column of the backend's line in "show stat".</summary>
    private static int Column(Side side, int column) => side.Cli("show stat").Split('\n')
        .Where(l => l.StartsWith("f,BACKEND,", StringComparison.Ordinal))
        .Sum(l => int.Parse(l.Split(',')[column], CultureInfo.InvariantCulture));

    private static void Reset(Socket s)
    {
        s.LingerState = new LingerOption(true, 0);
        s.Dispose();
    }

    /// <summary>Sends until all buffers on the way are full and stay so.</summary>
    private static long Fill(Socket s)
    {
        s.Blocking = false;
        long sent = 0;
        while (s.Poll(300_000, SelectMode.SelectWrite))
        {
            sent += s.Send(new byte[65536], SocketFlags.None, out _);
        }

        return sent;
    }

    private static void SendUntilBroken(Socket s)
    {
        s.Blocking = true;
        s.SendTimeout = 30_000; // a session that stays is found by its count
        try
        {
            while (true)
            {
                s.Send(new byte[65536]);
            }
        }
        catch (SocketException)
        {
        }
    }

    private static long ReadAll(Socket s)
    {
        s.Blocking = true;
        s.ReceiveTimeout = 30_000;
        var buffer = new byte[65536];
        long all = 0;
        try
        {
            for (int n; (n = s.Receive(buffer)) > 0; all += n)
            {
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
        }

        return all;
    }
}
