using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Buoy.Balancer.Configuration;
using Buoy.Balancer.Engine.Clients;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.State;
using static Buoy.Linux.DataSyscalls;

namespace Buoy.Balancer.Tests.Engine;

/// <summary>
/// Links whose bytes go through a channel. The one here seals them in records, so that whatever went past it would be
/// seen at once.
/// </summary>
public sealed class ChannelTests
{
    private const int Large = 600_000;

    [Fact]
    public void Http_ThroughChannelsOnBothSides_IsAsOverSockets()
    {
        using var server = new Backend(s =>
        {
            var records = new Records(s);
            while (true)
            {
                string head = records.ReadUntil("\r\n\r\n");
                int length = head.Contains("PUT") ? Large : 0;
                int sum = records.ReadExactly(length).Sum(static b => b);
                records.Write(
                    Encoding.ASCII.GetBytes($"HTTP/1.1 200 OK\r\ncontent-length: {Large}\r\nsum: {sum}\r\n\r\n"));
                records.Write(Pattern(Large));
            }
        });
        using var h =
            new Harness([server.Port], ProxyMode.Http, channels: new RecordChannels(clients: true, servers: true));
        using var socket = h.Connect();
        var client = new Records(socket);
        for (int i = 0; i < 2; i++)
        {
            client.Write("GET / HTTP/1.1\r\nhost: a\r\n\r\n"u8);
            Assert.Contains("sum: 0", client.ReadUntil("\r\n\r\n"));
            Assert.Equal(Pattern(Large), client.ReadExactly(Large));
        }

        client.Write(Encoding.ASCII.GetBytes($"PUT / HTTP/1.1\r\nhost: a\r\ncontent-length: {Large}\r\n\r\n"));
        client.Write(Pattern(Large));
        Assert.Contains($"sum: {Pattern(Large).Sum(static b => b)}", client.ReadUntil("\r\n\r\n"));
        Assert.Equal(Pattern(Large), client.ReadExactly(Large));
        Assert.Equal(1, server.Connections);
        Assert.Equal(0, h.Frontend(Counter.BytesSpliced));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void Tcp_ThroughOneChannel_ArrivesWholeWithItsEnd(bool clients, bool servers)
    {
        using var server = new Backend(s =>
        {
            var echo = new Records(s, plain: !servers);
            byte[] all = echo.ReadExactly(Large);
            Assert.True(echo.IsAtEnd);
            echo.Write(all);
            s.Shutdown(SocketShutdown.Send);
        });
        using var h = new Harness([server.Port], channels: new RecordChannels(clients, servers));
        using var socket = h.Connect();
        var client = new Records(socket, plain: !clients);
        var writer = Harness.Spawn(() =>
        {
            client.Write(Pattern(Large));
            socket.Shutdown(SocketShutdown.Send);
        });
        Assert.Equal(Pattern(Large), client.ReadExactly(Large));
        Assert.True(client.IsAtEnd);
        writer.Join();
        Assert.Equal(0, h.Frontend(Counter.BytesSpliced));
    }

    [Fact]
    public void Channel_BehindAProxyHeader_GetsTheBytesThatCameWithIt()
    {
        using var server = new Backend(s =>
        {
            string head = Harness.ReadUntil(s, "\r\n\r\n");
            s.Send(Encoding.ASCII.GetBytes(
                $"HTTP/1.1 200 OK\r\ncontent-length: 0\r\ngot: {head.Split("\r\n")[0]}\r\n\r\n"));
        });
        using var h = new Harness(
            [server.Port], ProxyMode.Http, listener: b => b with { AcceptProxy = true },
            channels: new RecordChannels(clients: true, servers: false));
        using var socket = h.Connect();
        var sealedRequest = new MemoryStream();
        Records.Seal("GET /one HTTP/1.1\r\nhost: a\r\n\r\n"u8, sealedRequest);
        socket.Send([.. "PROXY TCP4 192.0.2.1 192.0.2.2 1234 80\r\n"u8, .. sealedRequest.ToArray()]);
        Assert.Contains("got: GET /one", new Records(socket).ReadUntil("\r\n\r\n"));
        Assert.Equal("192.0.2.1:1234", h.Logs.Next().Client?.ToString());
    }

    [Fact]
    public void Heartbeat_InALongTurn_IsAnsweredBetweenTwoConnections()
    {
        const int Patience = 30_000;
        using SemaphoreSlim entered = new(0), mayGoOn = new(0);
        using ManualResetEventSlim slow = new(), answered = new();
        var stopped = new HashSet<IChannel>();
        using var server = Backend.Echo();
        using var h = new Harness([server.Port], channels: new RecordChannels(clients: true, servers: false, channel =>
        {
            if (slow.IsSet && stopped.Add(channel))
            {
                entered.Release();
                _ = mayGoOn.Wait(Patience);
            }
        }));
        using Socket first = h.Connect(), second = h.Connect(), third = h.Connect();
        Records[] clients = [new(first), new(second), new(third)];
        foreach (var client in clients)
        {
            client.Write("a"u8);
            _ = client.ReadExactly(1);
        }

        // While the first keeps the shard, the others speak: they are of one turn.
        slow.Set();
        clients[0].Write("b"u8);
        Assert.True(entered.Wait(Patience));
        clients[1].Write("b"u8);
        clients[2].Write("b"u8);
        mayGoOn.Release();
        Assert.True(entered.Wait(Patience));
        h.Plane.Pulse(answered.Set);
        mayGoOn.Release();
        Assert.True(entered.Wait(Patience));
        bool inTheTurn = answered.IsSet;
        mayGoOn.Release();
        Assert.True(inTheTurn);
    }

    private static byte[] Pattern(int length)
    {
        byte[] data = new byte[length];
        for (int i = 0; i < length; i++)
        {
            data[i] = (byte)(i % 251);
        }

        return data;
    }

    /// <summary>Records of up to 5000 bytes: their length, then the bytes turned over.</summary>
    private sealed class Records(Socket socket, bool plain = false)
    {
        public const int Most = 5000;
        public const byte Key = 0x5a;
        private readonly Queue<byte> _read = new();

        public static void Seal(ReadOnlySpan<byte> data, MemoryStream into)
        {
            while (!data.IsEmpty)
            {
                int n = Math.Min(Most, data.Length);
                into.WriteByte((byte)(n >> 8));
                into.WriteByte((byte)n);
                foreach (byte b in data[..n])
                {
                    into.WriteByte((byte)(b ^ Key));
                }

                data = data[n..];
            }
        }

        public void Write(ReadOnlySpan<byte> data)
        {
            var all = new MemoryStream();
            if (plain)
            {
                all.Write(data);
            }
            else
            {
                Seal(data, all);
            }

            byte[] bytes = all.ToArray();
            for (int at = 0; at < bytes.Length;)
            {
                at += socket.Send(bytes, at, bytes.Length - at, SocketFlags.None);
            }
        }

        public bool IsAtEnd => _read.Count == 0 && !Fill();

        private bool Fill()
        {
            byte[] buffer = new byte[Most];
            if (plain)
            {
                int n = socket.Receive(buffer);
                Array.ForEach(buffer[..n], _read.Enqueue);
                return n > 0;
            }

            if (socket.Receive(buffer, 0, 1, SocketFlags.None) == 0)
            {
                return false;
            }

            int length = (buffer[0] << 8) | Harness.ReadExactly(socket, 1)[0];
            foreach (byte b in Harness.ReadExactly(socket, length))
            {
                _read.Enqueue((byte)(b ^ Key));
            }

            return true;
        }

        public byte[] ReadExactly(int count)
        {
            byte[] data = new byte[count];
            for (int i = 0; i < count; i++)
            {
                Assert.True(_read.Count > 0 || Fill(), $"closed after {i} of {count} bytes");
                data[i] = _read.Dequeue();
            }

            return data;
        }

        public string ReadUntil(string end)
        {
            var text = new StringBuilder();
            while (!text.ToString().EndsWith(end, StringComparison.Ordinal))
            {
                text.Append((char)ReadExactly(1)[0]);
            }

            return text.ToString();
        }
    }

    private sealed class RecordChannels(bool clients, bool servers, Action<IChannel>? reading = null) : IChannelFactory
    {
        public IChannel? Accept(BindConfig bind, IUnderlyingSocket below, ReadOnlySpan<byte> first) =>
            clients ? new RecordChannel(below, first) { Reading = reading } : null;

        public IChannel? Connect(ServerConfig server, IUnderlyingSocket below, string? name, bool isRetry) =>
            servers ? new RecordChannel(below, default) : null;
    }

    /// <summary>The balancer's end of such a connection.</summary>
    private sealed unsafe class RecordChannel : IChannel
    {
        private readonly IUnderlyingSocket _below;
        private readonly MemoryStream _sealed = new();

        /// <summary>Bytes of what is offered that are in <see cref="_sealed"/>, of which so many went out.</summary>
        private int _begun;
        private int _gone;
        private byte[] _came = new byte[2 * Records.Most];
        private int _have;
        private bool _ended;

        public RecordChannel(IUnderlyingSocket below, ReadOnlySpan<byte> first)
        {
            _below = below;
            first.CopyTo(_came);
            _have = first.Length;
        }

        /// <summary>Called on the shard before each read.</summary>
        public Action<IChannel>? Reading { get; init; }

        public bool MaySplice => false;

        public string? Protocol => null;

        public Buoy.Tls.TlsConnection? Tls => null;

        public ConnectionError Failure => ConnectionError.None;

        public bool HasMore => false;

        public nint Open() => 0;

        public nint Receive(byte* into, nint length)
        {
            Reading?.Invoke(this);
            int given = 0;
            while (given < length)
            {
                int record = _have < 2 ? int.MaxValue : (_came[0] << 8) | _came[1];
                if (_have >= 2 && record == 0)
                {
                    // Taken whole before.
                    Drop(2);
                }
                else if (_have > 2)
                {
                    // Records may be given in parts: what is left of one gets a length of its own.
                    int n = (int)Math.Min(Math.Min(record, _have - 2), length - given);
                    for (int i = 0; i < n; i++)
                    {
                        into[given + i] = (byte)(_came[2 + i] ^ Records.Key);
                    }

                    given += n;
                    Drop(n);
                    BinaryPrimitives.WriteUInt16BigEndian(_came, (ushort)(record - n));
                }
                else if (!Fill(out nint result))
                {
                    return given > 0 ? given : result;
                }
            }

            return given;
        }

        /// <summary>Takes bytes off behind the length that stands first.</summary>
        private void Drop(int count)
        {
            int from = count == 2 && _came[0] == 0 && _came[1] == 0 ? 0 : 2;
            Array.Copy(_came, from + count, _came, from, _have - from - count);
            _have -= count;
        }

        private bool Fill(out nint result)
        {
            result = 0;
            if (_ended)
            {
                return false;
            }

            fixed (byte* p = _came)
            {
                result = _below.Receive(p + _have, _came.Length - _have);
            }

            _have += (int)Math.Max(0, result);
            _ended = result == 0;
            return result > 0;
        }

        public nint Send(byte* data, nint length, bool more)
        {
            nint taken = 0;
            while (taken < length)
            {
                nint r = SendRecord(data + taken, length - taken, more);
                if (r < 0)
                {
                    return taken > 0 ? taken : r;
                }

                taken += r;
            }

            return taken;
        }

        private nint SendRecord(byte* data, nint length, bool more)
        {
            if (_begun == 0)
            {
                _begun = (int)Math.Min(length, Records.Most);
                _sealed.SetLength(0);
                Records.Seal(new ReadOnlySpan<byte>(data, _begun), _sealed);
                _gone = 0;
            }

            fixed (byte* p = _sealed.GetBuffer())
            {
                nint r = _below.Send(p + _gone, (nint)_sealed.Length - _gone, more);
                if (r < 0)
                {
                    return r;
                }

                _gone += (int)r;
            }

            if (_gone < _sealed.Length)
            {
                return -EAGAIN;
            }

            int taken = _begun;
            _begun = 0;
            return taken;
        }

        public void End() => _below.End();

        public void Close() => _came = [];
    }
}
