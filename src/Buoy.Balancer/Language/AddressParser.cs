using System.Net;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Buoy.Balancer.Language;

/// <summary>One address as the manual's chapter 4.2 "bind" and chapter 11 write them.</summary>
/// <param name="Host">Host part: <c>*</c> or empty for any, an address, or a name.</param>
/// <param name="Address">Null for names, Unix sockets and descriptors.</param>
/// <param name="PortText">The port as written, or empty if there is none.</param>
internal sealed record ParsedAddress(string Host, IPAddress? Address, int Port, int LastPort, string PortText)
{
    public string? UnixPath { get; init; }
    public int? Fd { get; init; }

    /// <summary><c>sockpair@</c>: connections are passed as descriptors over <see cref="Fd"/>.</summary>
    public bool IsSocketPair { get; init; }
    public bool IsName => Address is null && UnixPath is null && Fd is null;
}

/// <summary>
/// Parses addresses. Errors are thrown as <see cref="ConfigurationException"/>.
/// </summary>
internal static partial class AddressParser
{
    /// <summary>
    /// Reads one address. Variables in it, $NAME and ${NAME}, are replaced; those that are not set are empty.
    /// </summary>
    /// <param name="range">Is <c>80-90</c> allowed?</param>
    /// <param name="names">
    /// If true, a host name is left for the caller to resolve later. Otherwise it is resolved at once.
    /// </param>
    /// <param name="portNeeded">Must there be a port other than 0?</param>
    /// <param name="descriptors">Is <c>fd@N</c> allowed?</param>
    /// <param name="offsets">Is <c>+N</c> or <c>-N</c> allowed for a port?</param>
    public static ParsedAddress Parse(
        ParseContext context, string text, bool range, bool names, bool portNeeded, bool descriptors,
        bool offsets = false)
    {
        string whole = Expand(context, text);
        string rest = whole;
        AddressFamily family = AddressFamily.Unspecified;
        if (whole.Length == 0 && text.Length > 0)
        {
            throw new ConfigurationException(
                $"the address in '{text}' is empty. If it comes from a variable, set that");
        }

        if (whole.StartsWith('/'))
        {
            return new("", null, 0, 0, "") { UnixPath = whole };
        }

        int at = whole.IndexOf('@');
        if (at > 0)
        {
            rest = whole[(at + 1)..];
            string prefix = whole[..at];
            if (prefix is "stream+fd" or "stream+sockpair" or "stream+abnsz")
            {
                prefix = prefix["stream+".Length..];
            }

            bool isOfProxy = offsets || (range && descriptors);
            switch (prefix)
            {
                case "ipv4" or "tcp4" or "stream+ipv4":
                    family = AddressFamily.InterNetwork;
                    break;
                case "ipv6" or "tcp6" or "stream+ipv6":
                    family = AddressFamily.InterNetworkV6;
                    break;
                case "ip" or "tcp" or "stream+ip":
                    break;
                case "unix" or "uxst" or "stream+unix":
                    return new("", null, 0, 0, "") { UnixPath = rest };
                case "abns" or "stream+abns":
                    return new("", null, 0, 0, "") { UnixPath = "\0" + rest };
                case "abnsz" when isOfProxy:
                    // The trailing NUL marks an abstract name that is not padded.
                    return new("", null, 0, 0, "") { UnixPath = $"\0{rest}\0" };
                case "mptcp" or "mptcp4" or "mptcp6":
                    context.Ignored($"{prefix}@", "plain TCP is used");
                    family = prefix[^1] switch
                    {
                        '4' => AddressFamily.InterNetwork,
                        '6' => AddressFamily.InterNetworkV6,
                        _ => AddressFamily.Unspecified,
                    };
                    break;
                case "fd" when !descriptors:
                    throw new ConfigurationException($"expected an address, but '{text}' is an inherited descriptor");
                case "fd":
                    if (int.TryParse(rest, out int fd) && fd >= 0)
                    {
                        return new("", null, 0, 0, "") { Fd = OpenSocket(fd) };
                    }

                    throw new ConfigurationException(
                        $"expected the number of a descriptor in '{text}', but got '{rest}'");
                case "udp" or "udp4" or "udp6" or "uxdg" or "dgram+ip" or "dgram+ipv4" or "dgram+ipv6" or "dgram+unix"
                    or "dgram+abns":
                    throw new ConfigurationException($"dgram-type address not acceptable in '{text}'");
                case "quic4" or "quic6":
                    throw new ConfigurationException(
                        $"'{text}' is a QUIC address, which only the bind line of a frontend can have.")
                    {
                        BeginsWithAddress = true,
                    };
                case "abnsz" or "rhttp" or "backend":
                    throw new ConfigurationException($"'{prefix}@' is not supported yet") { BeginsWithAddress = true };
                case "sockpair" when int.TryParse(rest, out int pair):
                    if (OpenSocket(pair) >= 0 && isOfProxy)
                    {
                        return new("", null, 0, 0, "") { Fd = pair, IsSocketPair = true };
                    }

                    throw new ConfigurationException($"'{text}' is not supported yet") { BeginsWithAddress = true };
                case "sockpair":
                    throw new ConfigurationException(
                        $"expected the number of a descriptor in '{text}', but got '{rest}'");
                default:
                    rest = whole;
                    break;
            }
        }

        int colon = rest.LastIndexOf(':');
        if (rest.EndsWith(']'))
        {
            colon = -1;
        }

        string host = colon < 0 ? rest : rest[..colon];
        string portText = colon < 0 ? "" : rest[(colon + 1)..];
        var (port, last) = Ports(context, text, portText, range, offsets);
        if (portNeeded && portText.Length == 0)
        {
            throw new ConfigurationException($"missing port specification in '{text}'");
        }

        if (portNeeded && port == 0)
        {
            throw new ConfigurationException($"invalid port '{portText}'");
        }

        return new(host, Host(text, host, family, names), port, last, portText);
    }

    /// <summary>
    /// Resolves a name with the system's resolver, and returns its first address, preferring IPv4. Returns null if it
    /// has none.
    /// </summary>
    public static IPAddress? Lookup(string host, AddressFamily family = AddressFamily.Unspecified)
    {
        try
        {
            return NameLookup.Resolve(host, family).OrderBy(a => a.AddressFamily).FirstOrDefault();
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            return null;
        }
    }

    private static string Expand(ParseContext context, string text) => text.Contains('$')
        ? Variables().Replace(text, variable => context.Variable(variable.Groups["name"].Value) ?? "") : text;

    [GeneratedRegex(@"\$(\{(?<name>[A-Za-z0-9_]*)\}?|(?<name>[A-Za-z0-9_]*))")]
    private static partial Regex Variables();

    /// <summary>Returns the descriptor if it is an open socket, and throws otherwise.</summary>
    private static int OpenSocket(int fd)
    {
        string? target = new FileInfo($"/proc/self/fd/{fd}").LinkTarget;
        if (target is null)
        {
            throw new ConfigurationException($"cannot use file descriptor '{fd}' : Bad file descriptor.");
        }

        if (target.StartsWith("socket:", StringComparison.Ordinal))
        {
            return fd;
        }

        throw new ConfigurationException($"cannot use file descriptor '{fd}' : Socket operation on non-socket.");
    }

    private static (int First, int Last) Ports(ParseContext context, string text, string port, bool range, bool offsets)
    {
        if (port.Length == 0)
        {
            return (0, 0);
        }

        if (port[0] is '+' or '-')
        {
            if (offsets)
            {
                int offset = port.Length == 1 ? 0 : context.StrictNumber(port);
                return (offset, offset);
            }

            throw new ConfigurationException($"expected a fixed port, but '{text}' has one with + or -");
        }

        string[] ends = port.Split('-', 2);
        var numbers = new int[2];
        for (int i = 0; i < ends.Length; i++)
        {
            if (ends[i].Length == 0 || !char.IsAsciiDigit(ends[i][0]))
            {
                string bad = ends[i].Length == 0 ? "" : ends[i][..1];
                throw new ConfigurationException($"the port '{ends[i]}' in '{text}' does not begin with a digit");
            }

            numbers[i] = context.StrictNumber(ends[i]);
            if (numbers[i] > 65535)
            {
                throw new ConfigurationException($"invalid port '{ends[i]}'");
            }
        }

        if (ends.Length == 1)
        {
            return (numbers[0], numbers[0]);
        }

        if (!range)
        {
            throw new ConfigurationException($"expected one port, but '{text}' has a range");
        }

        if (numbers[1] < numbers[0])
        {
            throw new ConfigurationException($"invalid port range '{port}'");
        }

        return (numbers[0], numbers[1]);
    }

    private static IPAddress? Host(string text, string host, AddressFamily family, bool names)
    {
        if (host is "" or "*")
        {
            if (family == AddressFamily.InterNetworkV6)
            {
                return IPAddress.IPv6Any;
            }

            return IPAddress.Any;
        }

        string bare = host.StartsWith('[') && host.EndsWith(']') ? host[1..^1] : host;
        if (bare.Contains(':') && IPAddress.TryParse(bare, out var v6) && family != AddressFamily.InterNetwork)
        {
            return v6;
        }

        if (IsV4(bare) && family != AddressFamily.InterNetworkV6)
        {
            return IPAddress.Parse(bare);
        }

        bool isName = !bare.Contains(':') && !host.StartsWith('[');
        if (isName && names && family == AddressFamily.Unspecified)
        {
            return null;
        }

        return (isName ? Lookup(bare, family) : null)
            ?? throw new ConfigurationException($"invalid address: '{host}' in '{text}'") { IsInvalidAddress = true };
    }

    private static bool IsV4(ReadOnlySpan<char> text)
    {
        foreach (var range in text.Split('.'))
        {
            var part = text[range];
            if (part is ['0', _, ..] || part.ContainsAnyExceptInRange('0', '9') || !byte.TryParse(part, out _))
            {
                return false;
            }
        }

        return text.Count('.') == 3;
    }
}
