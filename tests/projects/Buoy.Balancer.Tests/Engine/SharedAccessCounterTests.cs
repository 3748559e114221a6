using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Engine.Streams;
using Buoy.Balancer.Language;
using Buoy.Balancer.State;
using Buoy.Balancer.Tests.Control;
using Buoy.Balancer.Tests.Health;
using Buoy.Balancer.Tests.Rules;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>What the work of one shard costs the other cores.</summary>
public sealed class SharedAccessCounterTests
{
    private const int Shards = 16, Rounds = 20;

    [Fact]
    public void Request_WithTlsLogTableAndLeastConn_SharesOnlyServersAndItsTableEntry()
    {
        using var d = new Scratch();
        using var log = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
        using var server = Backend.Http(static _ => "HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\nok");
        using var plane = new LoadedPlane(d["cfg"], $$"""
            listen l
            mode http
            bind @BIND@ ssl crt {{new TestAuthority(Path.GetDirectoryName(d["cfg"])!).Client}}
            log {{log.Client.LocalEndPoint}} local0
            option httplog
            stick-table type ip size 1k expire 1h store http_req_rate(10s)
            http-request track-sc0 src
            http-request deny if { sc_http_req_rate(0) gt 99999 }
            balance leastconn
            server-template s 4 127.0.0.1:{{server.Port}} pool-purge-delay 1h
            """, static config => config with { BackendCountPeriodMs = int.MaxValue }, Shards);
        using var client = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false, MaxConnectionsPerServer = 1,
            SslOptions = { RemoteCertificateValidationCallback = static (_, _, _, _) => true },
        });
        var accesses = AccessesOf(plane, () => client.GetStringAsync($"https://127.0.0.1:{plane.Port}/").Wait());

        // The reads are %ac and %fc, the load of four servers, and %sc. The locks track, read and release the entry.
        Assert.Equal("CommonRead 2, ServerRead 5, ServerWrite 4, TableLock 3", accesses);
        Assert.True(log.Available > 0);
    }

    [Fact]
    public void Connection_FarBelowMaxConn_ReadsNoOtherThread()
    {
        using var d = new Scratch();
        using var plane = new LoadedPlane(d["cfg"], """
            global
            maxconn 4000
            frontend f
            mode http
            maxconn 2000
            bind @BIND@
            monitor-uri /
            """, shards: Shards);
        string accesses = AccessesOf(plane, () => plane.Exchange("GET / HTTP/1.0\r\n\r\n"));
        Assert.Equal("CommonRead 2, CommonWrite 6", accesses);
    }

    [Fact]
    public async Task IdleConnections_ThatBusyShardsTakeFromEachOther_CarryEachResponseToItsClient()
    {
        const int Clients = 8, Requests = 300;
        using var d = new Scratch();
        using var server = Backend.Http(
            static request => $"HTTP/1.1 200 OK\r\ncontent-length: 8\r\n\r\n{request.Split(' ')[1]}");
        using var plane = new LoadedPlane(
            d["cfg"], $"listen l\nmode http\nbind @BIND@\nserver-template s 31 127.0.0.1:{server.Port}", shards: 8);
        await Task.WhenAll(Enumerable.Range(0, Clients).Select(async number =>
        {
            using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            for (int i = 0; i < Requests; i++)
            {
                string path = $"/{number}/{i:D5}";
                Assert.Equal(path, await client.GetStringAsync($"http://127.0.0.1:{plane.Port}{path}"));
            }
        }));
    }

    [Theory]
    [InlineData("http-request return status 200 hdr n %rt")]
    [InlineData("http-request return status 200 hdr n %[txn.id32]")]
    [InlineData("unique-id-format %rt\nhttp-request return status 200 hdr n %[unique-id]")]
    public void RequestNumber_ThatARuleAsksFor_CountsTheRequestsOfAllShards(string lines)
    {
        using var d = new Scratch();
        using var plane = new LoadedPlane(
            d["cfg"], $"frontend f\nmode http\nbind @BIND@\nhttp-request deny if METH_HEAD\n{lines}", shards: 4);
        for (int i = 0; i < Rounds; i += 2)
        {
            Assert.Contains($"\nn: {i}\r", plane.Exchange("GET / HTTP/1.0\r\n\r\n"));
            Assert.Contains(" 403 ", plane.Exchange("HEAD / HTTP/1.0\r\n\r\n"));
        }
    }

    [Fact]
    public unsafe void BackendStreams_OnABusyShard_LagBehindOtherShardsForOnePeriod()
    {
        const int Reads = BackendStreams.ReadsInPeriod;
        using var counters = new Counters(2, 1, 0, 0);
        var streams = new BackendStreams(counters, shard: 0, proxies: 1, periodMs: 10);
        for (int i = 1; i <= Reads; i++)
        {
            Assert.Equal(i, AfterOneMore(shard: 1, now: 100));
        }

        Assert.Equal(Reads, AfterOneMore(shard: 1, now: 109));
        Assert.Equal(Reads + 1, AfterOneMore(shard: 0, now: 109));
        Assert.Equal(Reads + 2, streams.Of(0, now: 110));

        int AfterOneMore(int shard, long now)
        {
            StreamCounters.Enter(counters.Block(shard, counters.Backend(0)));
            return streams.Of(0, now);
        }
    }

    /// <summary>The accesses for each call, once pools and tables are filled.</summary>
    private static string AccessesOf(LoadedPlane plane, Action work)
    {
        var kinds = Enum.GetValues<SharedAccess>();
        long[] before = Run(), after = Run();
        return string.Join(", ", kinds.Where(kind => after[(int)kind] != before[(int)kind])
            .Select(kind => $"{kind} {(after[(int)kind] - before[(int)kind]) / (double)Rounds}"));

        long[] Run()
        {
            for (int i = 0; i < Rounds; i++)
            {
                work();
            }

            return [.. kinds.Select(kind => plane.OnEachShard(() => SharedAccessCounter.OfThisThread(kind)).Sum())];
        }
    }
}
