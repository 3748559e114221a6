using System.Diagnostics;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Tls;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Health;
using Buoy.Tls;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>Clients that speak TLS, with .NET's and OpenSSL's clients.</summary>
public sealed class TlsTrafficTests : IDisposable
{
    private const int Large = 3_000_000;
    private readonly string _folder = Directory.CreateTempSubdirectory("buoy").FullName;
    private readonly TestAuthority _authority;
    private readonly CertificateStore _store = new();

    public TlsTrafficTests() => _authority = new TestAuthority(_folder);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Http_WithLongBodiesBothWays_ArrivesWholeOverOneConnection()
    {
        using var server = new Backend(s =>
        {
            while (true)
            {
                string head = Harness.ReadUntil(s, "\r\n\r\n");
                int length = head.StartsWith("PUT", StringComparison.Ordinal) ? Large : 0;
                int sum = Harness.ReadExactly(s, length).Sum(static b => b);
                s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {Large}\r\nsum: {sum}\r\n\r\n"));
                s.Send(Pattern());
            }
        });
        using var h = Open(server.Port, ProxyMode.Http);
        using var client = Connect(h);
        for (int i = 0; i < 2; i++)
        {
            client.Write("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
            Assert.Contains("sum: 0", ReadUntil(client, "\r\n\r\n"));
            Assert.Equal(Pattern(), ReadExactly(client, Large));
        }

        var writer = Harness.Spawn(() =>
        {
            client.Write(Encoding.ASCII.GetBytes($"PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: {Large}\r\n\r\n"));
            client.Write(Pattern());
        });
        Assert.Contains($"sum: {Pattern().Sum(static b => b)}", ReadUntil(client, "\r\n\r\n"));
        Assert.Equal(Pattern(), ReadExactly(client, Large));
        writer.Join();
        Assert.Equal(1, h.Frontend(Counter.TlsSessions));
        Assert.Equal("TLSv1.3", h.Logs.Next().Tls?.Version);
    }

    [Fact]
    public void Http_ManyRequestsInOneRecord_AreAllAnswered()
    {
        const int Requests = 40;
        using var server = new Backend(s =>
        {
            while (true)
            {
                string path = Harness.ReadUntil(s, "\r\n\r\n").Split(' ')[1];
                s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{path[1..]}"));
            }
        });
        using var h = Open(server.Port, ProxyMode.Http);
        using var client = Connect(h);
        string padding = new('x', 1000);
        client.Write(Encoding.ASCII.GetBytes(string.Concat(Enumerable.Range(10, Requests).Select(
            i => $"GET /{i} HTTP/1.1\r\nhost: a\r\nx: {padding}\r\n\r\n"))));
        for (int i = 10; i < 10 + Requests; i++)
        {
            ReadUntil(client, "\r\n\r\n");
            Assert.Equal($"{i}", Encoding.ASCII.GetString(ReadExactly(client, 2)));
        }
    }

    [Fact]
    public async Task Tcp_ClientThatEndsFirst_GetsItsAnswer()
    {
        using var server = new Backend(s =>
        {
            byte[] all = Harness.ReadExactly(s, Large);
            Assert.Equal(0, s.Receive(new byte[1]));
            s.Send(all);
        });
        using var h = Open(server.Port, ProxyMode.Tcp);
        using var client = Connect(h);
        client.Write(Pattern());
        await client.ShutdownAsync();
        Assert.Equal(Pattern(), ReadExactly(client, Large));
        Assert.Equal(0, client.Read(new byte[1]));
    }

    [Fact]
    public void Client_ThatReadsLate_GetsAllRecordsInOrder()
    {
        using var server = new Backend(s =>
        {
            Harness.ReadUntil(s, "\r\n\r\n");
            s.Send(Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {Large}\r\n\r\n"));
            s.Send(Pattern());
        });
        using var h = Open(server.Port, ProxyMode.Http);
        using var client = Connect(h, receiveBuffer: 4096);
        client.Write("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
        ReadUntil(client, "\r\n\r\n");
        Assert.Equal(Pattern(), ReadExactly(client, Large));
    }

    [Fact]
    public void Session_OfAnOpenName_OpensNoClosedOne()
    {
        _ = SharedData.RequireProgram("openssl");
        using var server = new Backend(s =>
        {
            Harness.ReadUntil(s, "\r\n\r\n");
            s.Send("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"u8);
        });
        var closed = new TlsServerSettings
        {
            Lowest = 0x303, Verification = ClientVerification.Required, Authorities = _authority.File,
        };
        using var h = Open(server.Port, ProxyMode.Http, closed);
        string session = Path.Combine(_folder, "session");
        foreach (string version in (string[])["-tls1_2", "-tls1_3"])
        {
            Assert.Contains("200 OK", Ask(h.Port, version, "-servername", "open.test", "-sess_out", session));
            string again = Ask(h.Port, version, "-servername", "open.test", "-sess_in", session);
            Assert.Contains("Reused", again);
            Assert.Contains("200 OK", again);
            Assert.DoesNotContain("200 OK", Ask(h.Port, version, "-servername", "closed.test", "-sess_in", session));
        }
    }

    [Theory, InlineData("-tls1_2"), InlineData("-tls1_3")]
    public void Session_OfTheProcessBefore_GoesOn(string version)
    {
        _ = SharedData.RequireProgram("openssl");
        using var server = new Backend(s =>
        {
            Harness.ReadUntil(s, "\r\n\r\n");
            s.Send("HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"u8);
        });
        string session = Path.Combine(_folder, "session");
        var former = new TicketKeys();
        using (var h = Open(server.Port, ProxyMode.Http, tickets: former))
        {
            Assert.Contains("200 OK", Ask(h.Port, version, "-sess_out", session));
        }

        var tickets = new TicketKeys();
        using (var h = Open(server.Port, ProxyMode.Http, tickets: tickets))
        {
            Assert.DoesNotContain("Reused", Ask(h.Port, version, "-sess_in", session));
        }

        tickets.Import(former.Export());
        using (var h = Open(server.Port, ProxyMode.Http, tickets: tickets))
        {
            Assert.Contains("Reused", Ask(h.Port, version, "-sess_in", session));
        }
    }

    [Fact]
    public void Client_AboveTheLimit_WaitsUntilAnotherLeaves()
    {
        using var server = new Backend(static s => s.Receive(new byte[1]));
        using var h = Open(server.Port, ProxyMode.Http, limit: 1);
        var first = Connect(h);
        var second = Harness.Spawn(() => Connect(h).Dispose());
        first.Dispose();
        second.Join();
        Assert.Equal(1, h.Frontend(Counter.SessionsMax));
    }

    /// <summary>One request with OpenSSL's client, and all it says of it.</summary>
    private static string Ask(int port, params string[] options)
    {
        using var p = Process.Start(new ProcessStartInfo(
            "openssl", ["s_client", "-ign_eof", "-connect", $"127.0.0.1:{port}", .. options])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var errors = p.StandardError.ReadToEndAsync();
        p.StandardInput.Write("GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
        p.StandardInput.Flush();
        string said = p.StandardOutput.ReadToEnd();
        p.WaitForExit();
        return said + errors.Result;
    }

    private Harness Open(
        int server, ProxyMode mode, TlsServerSettings? closed = null, TicketKeys? tickets = null, int limit = 0)
    {
        Assert.Null(TlsLibrary.Problem);
        string path = Path.Combine(_folder, "server.pem");
        using (var made = _authority.Issue("open.test", ["open.test"]))
        {
            File.WriteAllText(path, made.ExportCertificatePem() + "\n"
                + made.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem() + "\n");
        }

        var settings = new TlsServerSettings { Lowest = 0x303 };
        Assert.NotNull(_store.Load(path, out _));
        var entries = new List<CertificateEntry> { new([path], settings, []) };
        if (closed is not null)
        {
            entries.Add(new CertificateEntry([path], closed, ["closed.test"]));
        }

        var entrance = new ListenerTlsContext(_store, settings, entries, 1, strict: false, tickets ?? new TicketKeys());
        Assert.True(entrance.Renew(out _));
        var tls = new BindTls { IsOn = true, Entrance = entrance };
        return new Harness(
            [server], mode, listener: b => b with { Tls = tls }, channels: new TlsChannels(),
            global: new GlobalConfig { Tuning = new TuningConfig { TlsConnections = limit } });
    }

    private static SslStream Connect(Harness h, int? receiveBuffer = null)
    {
        var socket = h.Connect(receiveBuffer);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true), false, static (_, _, _, _) => true);
        stream.AuthenticateAsClient("open.test");
        return stream;
    }

    private static string ReadUntil(SslStream client, string end)
    {
        var text = new StringBuilder();
        while (!text.ToString().EndsWith(end, StringComparison.Ordinal))
        {
            int one = client.ReadByte();
            Assert.True(one >= 0, $"closed after: {text}");
            text.Append((char)one);
        }

        return text.ToString();
    }

    private static byte[] ReadExactly(SslStream client, int count)
    {
        byte[] data = new byte[count];
        client.ReadExactly(data);
        return data;
    }

    private static byte[] Pattern()
    {
        byte[] data = new byte[Large];
        for (int i = 0; i < data.Length; i++)
        {
            data[i] = (byte)((i * 31) ^ (i >> 8));
        }

        return data;
    }
}
