using System.Net.Sockets;
using System.Text;
using Buoy.Http;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>
/// A server that speaks HTTP/2 only: each request, with its body, is answered by what a function makes of it.
/// </summary>
internal sealed class Http2Backend : IDisposable
{
    private readonly Func<string, string> _answer;
    private readonly Backend _server;
    private int _requests;

    public Http2Backend(Func<string, string> answer, int streams = 100)
    {
        _answer = answer;
        _server = new Backend(s => Serve(s, new Http2Scratch(new Http2Limits { Streams = streams })));
    }

    public int Port => _server.Port;

    public int Connections => _server.Connections;

    public int Requests => Volatile.Read(ref _requests);

    private sealed class Exchange : Http2Stream
    {
        public StringBuilder Request { get; } = new();

        public MessageWriter Writer;

        public byte[] Answer { get; set; } = [];

        public int Sent { get; set; }
    }

    private void Serve(Socket socket, Http2Scratch tools)
    {
        var connection = new Http2Connection(tools, static () => new Exchange(), 1, 0);
        byte[] buffer = new byte[1 << 18];
        int have = 0;
        var open = new List<Exchange>();
        while (true)
        {
            foreach (var exchange in open.Where(e => e.Answer.Length > 0).ToArray())
            {
                exchange.Sent += exchange.Writer.Take(
                    new Http2Frames(connection, exchange), exchange.Answer.AsSpan(exchange.Sent), 1 << 20,
                    tools.Scratch);
                _ = exchange.Sent == exchange.Answer.Length && open.Remove(exchange);
            }

            if (connection.Output.Length > 0)
            {
                socket.Send(connection.Output.Bytes);
                connection.Output.Clear();
            }

            int n = socket.Receive(buffer, have, buffer.Length - have, SocketFlags.None);
            if (n == 0)
            {
                return;
            }

            have += n;
            ReadOnlySpan<byte> input = buffer.AsSpan(0, have);
            while (connection.Next(ref input, 0) is { Kind: not Http2EventKind.None } met)
            {
                Assert.NotEqual(Http2EventKind.Failed, met.Kind);
                if (met.Stream is not Exchange exchange)
                {
                    continue;
                }

                if (met.Kind == Http2EventKind.Request)
                {
                    open.Add(exchange);
                }

                exchange.Request.Append(met.Kind switch
                {
                    Http2EventKind.Request => MessageTests.LinesOf(met.Bytes),
                    Http2EventKind.Trailers => LinesOf(new FieldReader(met.Bytes, packed: true)),
                    _ => HpackWriter.Latin(met.Bytes),
                });
                connection.Take(exchange, met.Kind == Http2EventKind.Data ? met.Bytes.Length : 0);
                if (met.Ended)
                {
                    Interlocked.Increment(ref _requests);
                    exchange.Answer = Encoding.Latin1.GetBytes(_answer(exchange.Request.ToString()));
                }
            }

            input.CopyTo(buffer);
            have = input.Length;
        }
    }

    internal static string LinesOf(FieldReader fields)
    {
        var lines = new StringBuilder();
        while (fields.Next(out var name, out var value))
        {
            lines.Append($"{HpackWriter.Latin(name)}: {HpackWriter.Latin(value)}\r\n");
        }

        return lines.ToString();
    }

    public void Dispose() => _server.Dispose();
}
