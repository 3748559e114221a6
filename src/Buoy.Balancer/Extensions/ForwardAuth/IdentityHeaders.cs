using System.Text;
using Buoy.Balancer.Expressions.Samples;

namespace Buoy.Balancer.Extensions.ForwardAuth;

/// <summary>The headers by which an application learns who the user is. Only the service may set them.</summary>
internal sealed class IdentityHeaders
{
    private static readonly byte[][] Prefixes = [[.. "x-auth-request-"u8], [.. "x-authentik-"u8]];

    private static readonly string[] Usual =
    [
        "remote-user", "remote-groups", "remote-name", "remote-email", "x-forwarded-user", "x-forwarded-email",
        "x-forwarded-groups", "x-forwarded-preferred-username", "x-forwarded-access-token",
    ];

    private readonly List<byte[]> _names = [.. Usual.Select(Encoding.ASCII.GetBytes)];

    /// <summary>The service must not change where a request goes, or where it ends.</summary>
    public static bool MayBe(string name) => name.Length > 0
        && name.All(static sign => char.IsAsciiLetterOrDigit(sign) || sign is '-' or '_')
        && name.ToLowerInvariant() is not ("host" or "content-length" or "transfer-encoding" or "connection"
            or "upgrade");

    /// <summary>A client may rightly send these, to the service and to other sites.</summary>
    public static bool IsCredential(ReadOnlySpan<byte> name) =>
        name.SequenceEqual("authorization"u8) || name.SequenceEqual("cookie"u8);

    public void Add(string name) => _names.Add(Encoding.ASCII.GetBytes(name.ToLowerInvariant().Replace('_', '-')));

    public void Add(IdentityHeaders others) => _names.AddRange(others._names.Where(name => !Has(name)).ToList());

    /// <param name="name">In lower case.</param>
    public bool Has(ReadOnlySpan<byte> name)
    {
        foreach (byte[] prefix in Prefixes)
        {
            if (Begins(name, prefix))
            {
                return true;
            }
        }

        foreach (byte[] known in _names)
        {
            if (name.Length == known.Length && Begins(name, known))
            {
                return true;
            }
        }

        return false;
    }

    public void RemoveFrom(HttpMessage request)
    {
        for (int i = request.Count - 1; i >= 0; i--)
        {
            if (Has(request.Lines[i].NameBytes))
            {
                request.RemoveAt(i);
            }
        }
    }

    /// <summary>CGI and PHP make one variable of names that differ only in such signs as "-", "_" and ".".</summary>
    public static bool Begins(ReadOnlySpan<byte> name, ReadOnlySpan<byte> known)
    {
        if (name.Length < known.Length)
        {
            return false;
        }

        for (int i = 0; i < known.Length; i++)
        {
            byte sign = char.IsAsciiLetterOrDigit((char)name[i]) ? name[i] : (byte)'-';
            if (sign != known[i])
            {
                return false;
            }
        }

        return true;
    }
}
