using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Buoy.Balancer.Tests.Traffic;

/// <summary>What was read of one message: its head as it came, and its body without the framing.</summary>
internal sealed record Message(string Head, string Body, bool Ended)
{
    public string StartLine => Head.Split("\r\n")[0];

    public bool Has(string field, string value) => Head.Split("\r\n").Skip(1).Any(line =>
        line.StartsWith(field + ":", StringComparison.OrdinalIgnoreCase)
            && line.Contains(value, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A body's check sum: FNV-1a.</summary>
internal struct Sum()
{
    public uint Value { get; private set; } = 2166136261;

    public void Append(ReadOnlySpan<byte> data)
    {
        foreach (byte b in data)
        {
            Value = (Value ^ b) * 16777619;
        }
    }
}

/// <summary>Messages of HTTP/1 on a socket, both directions.</summary>
internal sealed class Wire(Socket socket) : IDisposable
{
    private readonly byte[] _buffer = new byte[65536];
    private int _from;
    private int _to;

    public Socket Socket => socket;

    /// <summary>Bytes of a body that both ends can work out from a number.</summary>
    public static byte[] Fill(int number, int size)
    {
        var data = new byte[size];
        for (int i = 0; i < size; i++)
        {
            data[i] = (byte)('a' + ((i + number + (i >> 9)) % 26));
        }

        return data;
    }

    /// <summary>A body in its framing; of a chunked one <paramref name="chunk"/> bytes each.</summary>
    public static byte[] Frame(Framing framing, byte[] body, IReadOnlyList<string> trailers, int chunk = 7000)
    {
        if (framing != Framing.Chunks)
        {
            return body;
        }

        var all = new MemoryStream();
        for (int at = 0; at < body.Length; at += chunk)
        {
            int n = Math.Min(chunk, body.Length - at);
            all.Write(Encoding.ASCII.GetBytes($"{n:x}\r\n"));
            all.Write(body, at, n);
            all.Write("\r\n"u8);
        }

        all.Write(Encoding.ASCII.GetBytes("0\r\n" + string.Concat(trailers.Select(t => t + "\r\n")) + "\r\n"));
        return all.ToArray();
    }

    /// <summary>The next head with its empty line, or null at the end of the connection.</summary>
    public string? ReadHead()
    {
        var head = new StringBuilder();
        while (true)
        {
            string line = ReadLine(out bool ended);
            head.Append(line);
            if (ended)
            {
                return head.Length == 0 ? null : head + "(end)";
            }

            if (line == "\r\n" && head.Length > 2)
            {
                return head.ToString();
            }
        }
    }

    /// <summary>The body behind a head: its length and a check sum, and trailers.</summary>
    public string ReadBody(string head, bool none, bool response, out bool ended)
    {
        ended = false;
        var message = new Message(head, "", false);
        if (none)
        {
            return "";
        }

        var sum = new Sum();
        long size = 0;
        var more = new StringBuilder();
        if (message.Has("transfer-encoding", "chunked"))
        {
            while (true)
            {
                string line = ReadLine(out ended);
                if (ended || !int.TryParse(
                    line.Split(';')[0].Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture, out int n))
                {
                    more.Append(" cut");
                    break;
                }

                if (n == 0)
                {
                    // Names of trailers come in lower case from the original, as they were from ours.
                    while (!ended && (line = ReadLine(out ended)) != "\r\n")
                    {
                        more.Append(ended ? "" : " " + line.Trim().ToLowerInvariant());
                    }

                    more.Append(ended ? " cut" : "");
                    break;
                }

                long got = Take(n, ref sum, out ended);
                size += got;
                if (ended)
                {
                    more.Append(" cut");
                    break;
                }

                ReadLine(out ended);
            }
        }
        else if (Length(head) is int length)
        {
            size = Take(length, ref sum, out ended);
            if (ended)
            {
                more.Append(" cut");
            }
        }
        else if (response)
        {
            size = Take(long.MaxValue, ref sum, out ended);
        }

        return $"{size} bytes {sum.Value:x}{more}";
    }

    /// <summary>Does nothing more come, and the connection end?</summary>
    public string ReadEnd()
    {
        try
        {
            return _from < _to || Receive() > 0 ? "more came" : "closed";
        }
        catch (SocketException e)
        {
            return e.SocketErrorCode == SocketError.ConnectionReset ? "closed" : "stays open";
        }
    }

    public void Dispose() => socket.Dispose();

    private static int? Length(string head)
    {
        int at = head.IndexOf("\ncontent-length:", StringComparison.OrdinalIgnoreCase);
        return at < 0 ? null : int.Parse(head[(at + 16)..head.IndexOf('\r', at)], CultureInfo.InvariantCulture);
    }

    private string ReadLine(out bool ended)
    {
        ended = false;
        var line = new StringBuilder();
        while (true)
        {
            if (_from == _to && Receive() == 0)
            {
                ended = true;
                return line.ToString();
            }

            char c = (char)_buffer[_from++];
            line.Append(c);
            if (c == '\n')
            {
                return line.ToString();
            }
        }
    }

    private long Take(long count, ref Sum sum, out bool ended)
    {
        ended = false;
        long got = 0;
        while (got < count)
        {
            if (_from == _to && Receive() == 0)
            {
                ended = true;
                break;
            }

            int n = (int)Math.Min(count - got, _to - _from);
            sum.Append(_buffer.AsSpan(_from, n));
            _from += n;
            got += n;
        }

        return got;
    }

    private int Receive()
    {
        _from = 0;
        _to = 0;
        return _to = socket.Receive(_buffer);
    }
}
