using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Buoy.Features.Demo.Lab;
using Buoy.Linux;

namespace Buoy.Integration.Tests.Bench;

/// <summary>
/// <c>buoy-lab siteload ROW RATE CONNECTIONS</c>: browsers on kept connections, a thread each. For each line of its
/// input it sends requests for so many seconds, and prints their times in µs. Any response but 200 ends it.
/// </summary>
internal sealed class SiteLoad
{
    private readonly SiteRow _row;
    private readonly Random _random;
    private readonly Stream _stream;
    private readonly byte[] _buffer = new byte[65536];
    private readonly List<long> _times = [];

    private SiteLoad(SiteRow row, int seed)
    {
        (_row, _random) = (row, new Random(seed));
        _stream = new NetworkStream(Connect());
        if (row.IsWhole)
        {
            var tls = new SslStream(_stream, false, static (_, _, _, _) => true);
            tls.AuthenticateAsClient("bench");
            _stream = tls;
        }
    }

    public static int Run(string[] args)
    {
        var c = CultureInfo.InvariantCulture;
        var row = Array.Find(SiteRow.All(), r => r.Name == args[0])!;
        int rate = int.Parse(args[1], c), count = int.Parse(args[2], c);
        var clients = Enumerable.Range(0, count).Select(i => new SiteLoad(row, i)).ToList();
        Console.WriteLine("up");
        while (Console.ReadLine() is { } seconds)
        {
            long end = EventLoop.NowMicros + (long)(double.Parse(seconds, c) * 1e6);
            var issued = clients.ConvertAll(_ => rate > 0 ? new BlockingCollection<long>() : null);
            var threads = clients.Zip(issued, (one, queue) => new Thread(() => one.Load(queue, end))).ToList();
            threads.ForEach(static t => t.Start());
            for (long sent = 0, from = EventLoop.NowMicros, now = from; now < end; now = EventLoop.NowMicros)
            {
                for (; sent < (now - from) * rate / 1_000_000; sent++)
                {
                    issued[(int)(sent % count)]!.Add(now);
                }

                Thread.Sleep(1);
            }

            issued.ForEach(static queue => queue?.CompleteAdding());
            threads.ForEach(static t => t.Join());
            Console.WriteLine(string.Join(' ', clients.SelectMany(static one => one._times)));
        }

        return 0;
    }

    /// <summary>The balancer may still be starting.</summary>
    private static Socket Connect()
    {
        for (int tries = 0; ; tries++)
        {
            var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, 0) { ReceiveTimeout = 30_000 };
            try
            {
                socket.Connect(IPAddress.Loopback, BenchSide.HttpPort);
                socket.NoDelay = true;
                return socket;
            }
            catch (SocketException) when (tries < 1500)
            {
                socket.Dispose();
                Thread.Sleep(20);
            }
        }
    }

    /// <summary>A request's time counts from its issue: a stall cannot hide by slowing the load down.</summary>
    private void Load(BlockingCollection<long>? issued, long end)
    {
        _times.Clear();
        while (EventLoop.NowMicros is var from && from < end && issued?.TryTake(out from, Timeout.Infinite) != false)
        {
            _stream.Write(Request());
            Receive();
            _times.Add(EventLoop.NowMicros - from);
        }
    }

    private byte[] Request() => Encoding.ASCII.GetBytes(
        $"GET /store/catalog/{_random.Next(1_000_000)}/details?page={_random.Next(20)} HTTP/1.1\r\n"
        + $"Host: {SiteRow.Host(_random.Next(_row.Hosts))}\r\n"
        + "User-Agent: Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) "
        + $"Chrome/131.0.{(_row.HasNewAgents ? _random.NextInt64() : _random.Next(50))}.0 Safari/537.36\r\n"
        + "Accept: text/html,application/xhtml+xml\r\nAccept-Encoding: gzip, br\r\nAccept-Language: en\r\n"
        + $"Cookie: consent=yes; visitor={_random.Next(100_000)}\r\n\r\n");

    private void Receive()
    {
        for (int have = 0; ;)
        {
            have += _stream.ReadAtLeast(_buffer.AsSpan(have), 1);
            var response = _buffer.AsSpan(0, have);
            int head = response.IndexOf("\r\n\r\n"u8);
            if (head >= 0 && !response.StartsWith("HTTP/1.1 200"u8))
            {
                throw new LabException($"expected status 200, got {Encoding.ASCII.GetString(response[..head])}");
            }

            if (_row.IsWhole ? response.EndsWith("\r\n0\r\n\r\n"u8) : have == head + 4 + SiteRow.PageSize)
            {
                return;
            }
        }
    }
}
