using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Buoy.Http.Http2;

namespace Buoy.Balancer.Tests.Engine.Http2;

/// <summary>
/// Frames as text, for scenarios: a type, a stream, flags and a payload.
/// <code>
/// HEADERS 1 END_STREAM get x-a=b     get and post stand for the usual pseudo-fields; -:path takes one out
/// DATA 1 "hello" PADDED=3            also zeros=N and hex=00ff
/// SETTINGS INITIAL_WINDOW_SIZE=5     RST_STREAM 1 CANCEL     WINDOW_UPDATE 0 5     PING 12345678
/// FRAME 22 0 1 hex=00                any type, flags, stream
/// RAW "PRI"                          bytes
/// </code>
/// </summary>
internal sealed class FrameText
{
    private static readonly (string Short, FrameType Type)[] Types =
    [
        ("DATA", FrameType.Data), ("HEADERS", FrameType.Headers), ("PRIORITY", FrameType.Priority),
        ("RST_STREAM", FrameType.RstStream), ("SETTINGS", FrameType.Settings), ("PUSH_PROMISE", FrameType.PushPromise),
        ("PING", FrameType.Ping), ("GOAWAY", FrameType.GoAway), ("WINDOW_UPDATE", FrameType.WindowUpdate),
        ("CONTINUATION", FrameType.Continuation),
    ];

    private readonly HpackWriter _encoder = new();

    /// <summary>The bytes of a line.</summary>
    public byte[] Write(string line)
    {
        string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        if (words[0] is "RAW")
        {
            return Payload(words[1..]);
        }

        if (words[0] is "FRAME")
        {
            return Frame(
                (FrameType)Number(words[1]), (FrameFlags)Number(words[2]), Number(words[3]), Payload(words[4..]));
        }

        var type = Types.Single(t => t.Short == words[0]).Type;
        bool ofAll = type is FrameType.Settings or FrameType.Ping;
        int stream = ofAll && !words.Contains("ON") ? 0 : Number(words[ofAll ? Array.IndexOf(words, "ON") + 1 : 1]);
        string[] rest = words[(ofAll ? 1 : 2)..];
        var flags = type is FrameType.Headers or FrameType.Continuation && !rest.Contains("OPEN")
            ? FrameFlags.EndHeaders : FrameFlags.None;
        flags |= rest.Contains("END_STREAM") || rest.Contains("ACK") ? FrameFlags.EndStream : 0;
        byte[] payload = type switch
        {
            _ when rest.Any(w => w.StartsWith("hex=", StringComparison.Ordinal)) => Payload(rest),
            FrameType.Headers or FrameType.Continuation or FrameType.PushPromise => Fields(rest),
            FrameType.Settings => [.. rest.Where(w => w.Contains('=')).SelectMany(Setting)],
            FrameType.RstStream => Int((int)Enum.Parse<ErrorCode>(rest[0].Replace("_", ""), ignoreCase: true)),
            FrameType.WindowUpdate => Int(Number(rest[0])),
            FrameType.Priority => [.. Int(Number(rest[0])), 15],
            FrameType.GoAway => [.. Int(0), .. Int(0)],
            FrameType.Ping => Encoding.Latin1.GetBytes(rest.First(w => w is not ("ACK" or "ON"))),
            _ => Payload(rest),
        };
        if (rest.FirstOrDefault(w => w.StartsWith("PRIORITY=", StringComparison.Ordinal)) is { } dependency)
        {
            payload = [.. Int(Number(dependency[9..])), 15, .. payload];
            flags |= FrameFlags.Priority;
        }

        if (rest.FirstOrDefault(w => w.StartsWith("PADDED=", StringComparison.Ordinal)) is { } padding)
        {
            // A length that the frame does not have is sent as it is.
            int length = Number(padding[7..]);
            payload = [(byte)length, .. payload, .. new byte[rest.Contains("CUT") ? 0 : length]];
            flags |= FrameFlags.Padded;
        }

        return Frame(type, flags, stream, payload);
    }

    /// <summary>What frames say that are no HEADERS, DATA or windows, one by one.</summary>
    public static List<string> Read(ref ReadOnlySpan<byte> data)
    {
        var all = new List<string>();
        while (data.Length >= FrameHeader.Size && FrameHeader.Read(data) is var frame
            && data.Length >= FrameHeader.Size + frame.Length)
        {
            var payload = data.Slice(FrameHeader.Size, frame.Length);
            data = data[(FrameHeader.Size + frame.Length)..];
            switch (frame.Type)
            {
                case FrameType.RstStream:
                    all.Add($"RST_STREAM {frame.Stream} {Name(payload)}");
                    break;
                case FrameType.GoAway:
                    all.Add($"GOAWAY {Name(payload[4..])}");
                    break;
                case FrameType.Ping:
                    all.Add($"PING {Encoding.Latin1.GetString(payload)}{(frame.Has(FrameFlags.Ack) ? " ACK" : "")}");
                    break;
            }
        }

        return all;
    }

    private static string Name(ReadOnlySpan<byte> code) => string.Concat(
        ((ErrorCode)BinaryPrimitives.ReadInt32BigEndian(code)).ToString()
            .Select((c, i) => i > 0 && char.IsUpper(c) ? $"_{c}" : char.ToUpperInvariant(c).ToString()));

    public static byte[] Frame(FrameType type, FrameFlags flags, int stream, ReadOnlySpan<byte> payload)
    {
        byte[] frame = new byte[FrameHeader.Size + payload.Length];
        new FrameHeader(payload.Length, type, flags, stream).Write(frame);
        payload.CopyTo(frame.AsSpan(FrameHeader.Size));
        return frame;
    }

    private byte[] Fields(string[] words)
    {
        var fields = new List<(string Name, string Value)>();
        foreach (string word in words)
        {
            if (word is "get" or "post")
            {
                fields.AddRange(
                    [
                        (":method", word.ToUpperInvariant()), (":scheme", "http"), (":path", "/"),
                        (":authority", "a.test"),
                    ]);
            }
            else if (word[0] == '-')
            {
                fields.RemoveAll(f => f.Name == word[1..]);
            }
            else if (word[0] == '!' || (word.Contains('=') && char.IsLower(word[word[0] == ':' ? 1 : 0])))
            {
                // An exclamation mark stands before names that are none.
                string field = word.TrimStart('!');
                int at = field.IndexOf('=');
                fields.Add((Uri.UnescapeDataString(field[..at]), Uri.UnescapeDataString(field[(at + 1)..])));
            }
        }

        foreach (var (name, value) in fields)
        {
            _encoder.Add(name, value, FieldForm.Indexed);
        }

        return _encoder.TakeBlock();
    }

    private static IEnumerable<byte> Setting(string word)
    {
        string name = word[..word.IndexOf('=')].Replace("_", "");
        var setting = Enum.TryParse(name, ignoreCase: true, out Setting known) ? known : (Setting)Number(name);
        uint value = uint.Parse(word[(word.IndexOf('=') + 1)..], CultureInfo.InvariantCulture);
        return [(byte)((int)setting >> 8), (byte)setting, .. Int((int)value)];
    }

    private static byte[] Payload(string[] words) => [.. words.SelectMany(w => w switch
    {
        _ when w.StartsWith("hex=", StringComparison.Ordinal) => Convert.FromHexString(w[4..]),
        _ when w.StartsWith("zeros=", StringComparison.Ordinal) => new byte[Number(w[6..])],
        ['"', .. var text, '"'] => Encoding.Latin1.GetBytes(Uri.UnescapeDataString(text)),
        _ => [],
    })];

    private static byte[] Int(int value)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, value);
        return bytes;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
