using System.Text;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Filters;
using Buoy.Balancer.Language;
using Buoy.Balancer.Rules;
using Buoy.Http;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <param name="Name">In lower case.</param>
internal sealed unsafe record AuthHeader(byte[] Name, byte[] Value)
{
    public bool IsCookie => Name.AsSpan().SequenceEqual("set-cookie"u8);

    public static AuthHeader Of(string name, string value) =>
        new(Encoding.ASCII.GetBytes(name), ByteText.Bytes(value));

    /// <summary>Returns false if it does not fit.</summary>
    public bool AddTo(HttpMessage message, RuleRun run, KnownField known = KnownField.Other)
    {
        byte* name = run.Keep(Name);
        byte* value = run.Keep(Value);
        return name != null && value != null && message.Add(name, Name.Length, value, Value.Length, known);
    }
}

/// <summary>What the service has said. The headers are without those of the connection and of the framing.</summary>
internal sealed unsafe record AuthResponse(int Status, List<AuthHeader> Headers, byte[] Body)
{
    public const int MaxBytes = 128 << 10;

    [ThreadStatic]
    private static HttpHead? _head;

    /// <summary>Stands for a service that is down, too slow, or sends no valid response.</summary>
    public static AuthResponse Missing { get; } = new(503, [], []);

    public bool Allows => Status is >= 200 and < 300;

    /// <summary>Returns null if more bytes are needed.</summary>
    public static AuthResponse? Read(ReadOnlySpan<byte> received, bool hasEnded)
    {
        var incomplete = hasEnded || received.Length >= MaxBytes ? Missing : null;
        var head = _head ??= new();
        for (byte[] bytes = received.ToArray(); bytes.Length > 0; bytes = bytes[head.Length..])
        {
            fixed (byte* p = bytes)
            {
                var result = head.ParseResponse(p, bytes.Length);
                if (result == ParseResult.Incomplete)
                {
                    return incomplete;
                }

                if (result != ParseResult.Complete || head.Status is < 100 or 101)
                {
                    return Missing;
                }

                if (head.Status >= 200)
                {
                    return WithBody(head, p, bytes.Length, hasEnded) ?? incomplete;
                }
            }
        }

        return incomplete;
    }

    private static AuthResponse? WithBody(HttpHead head, byte* p, int length, bool hasEnded)
    {
        List<AuthHeader> headers = [];
        foreach (var field in head.Fields.AsSpan(0, head.Count))
        {
            if (field.Known == KnownField.Other)
            {
                headers.Add(new(HttpHead.Name(p, field).ToArray(), HttpHead.Value(p, field).ToArray()));
            }
        }

        var response = new AuthResponse(head.Status, headers, []);
        if (response.Allows || head.Status == 304)
        {
            return response;
        }

        var tracker = head.ResponseBody;
        int used = tracker.Advance(p + head.Length, length - head.Length);
        if (used < 0)
        {
            return Missing;
        }

        if (!tracker.Done && !(hasEnded && tracker.Kind == BodyKind.Close))
        {
            return null;
        }

        var body = new ReadOnlySpan<byte>(p + head.Length, used);
        if (!head.Chunked)
        {
            return response with { Body = body.ToArray() };
        }

        byte[] plain = new byte[used];
        return response with { Body = plain[..ChunkDecoder.Decode(body, plain)] };
    }
}
