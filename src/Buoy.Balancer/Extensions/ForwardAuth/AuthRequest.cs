using System.Buffers;
using System.Text;
using Buoy.Balancer.Engine.Io;
using Buoy.Balancer.Expressions.Samples;
using Buoy.Balancer.Rules;
using Buoy.Http;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>Writes the question to the service: a GET with the client's headers, and what it has asked for.</summary>
internal static unsafe class AuthRequest
{
    /// <summary>These belong to the client's own connection or body, or would make the response a 304 or 412.</summary>
    private static readonly byte[][] Unsent =
    [
        .. new[]
        {
            "expect", "te", "trailer", "keep-alive", "proxy-connection", "http2-settings", "range", "forwarded",
            "x-real-ip",
        }.Select(Encoding.ASCII.GetBytes),
    ];

    public static byte[] Of(StreamScope scope, AuthAction action, AuthExchange exchange)
    {
        var request = scope.Request;
        var target = new TargetParts(request.UriBytes);
        var host = target.HostAndPort;
        if (host.IsEmpty && request.Find("host"u8) is >= 0 and int line)
        {
            host = request.Lines[line].ValueBytes;
        }

        var text = new ArrayBufferWriter<byte>(request.HeadSize() + 256);
        Encoding.ASCII.GetBytes($"GET {action.Path} HTTP/1.1\r\nconnection: close\r\n", text);
        Add(text, "host"u8, host);
        var scheme = scope.ClientTls is null ? "http"u8 : "https"u8;
        for (int i = 0; i < request.Count; i++)
        {
            var header = request.Lines[i];
            var name = header.NameBytes;
            if (exchange.IsSchemeSet && name.SequenceEqual("x-forwarded-proto"u8))
            {
                scheme = header.ValueBytes;
            }

            bool isForged = action.Identity.Has(name) && exchange.Claims.Has(header)
                && !IdentityHeaders.IsCredential(name);
            if (header.Known == KnownField.Other && IsSent(name) && !isForged)
            {
                Add(text, name, header.ValueBytes);
            }
        }

        var source = scope.Source;
        if (Sockets.Read(&source) is { } client)
        {
            Add(text, "x-forwarded-for"u8, Encoding.ASCII.GetBytes($"{Sockets.Unmapped(client.Address)}"));
        }

        Add(text, "x-forwarded-proto"u8, scheme);
        Add(text, "x-forwarded-method"u8, request.MethodBytes);
        Add(text, "x-forwarded-host"u8, host);
        Add(text, "x-forwarded-uri"u8, target.OriginForm);
        text.Write("\r\n"u8);
        return text.WrittenSpan.ToArray();
    }

    /// <summary>The service decides by some of these, so a client must not be able to claim them.</summary>
    private static bool IsSent(ReadOnlySpan<byte> name)
    {
        if (IdentityHeaders.Begins(name, "x-forwarded-"u8) || IdentityHeaders.Begins(name, "x-original-"u8)
            || name.StartsWith("if-"u8))
        {
            return false;
        }

        foreach (byte[] unsent in Unsent)
        {
            if (name.Length == unsent.Length && IdentityHeaders.Begins(name, unsent))
            {
                return false;
            }
        }

        return true;
    }

    private static void Add(ArrayBufferWriter<byte> text, ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        text.Write(name);
        text.Write(": "u8);
        var into = text.GetSpan(value.Length)[..value.Length];
        value.CopyTo(into);

        // A rule can write any byte into a header or a path, and none may begin a line here.
        into.Replace((byte)'\r', (byte)' ');
        into.Replace((byte)'\n', (byte)' ');
        text.Advance(value.Length);
        text.Write("\r\n"u8);
    }
}
