using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>One element of a Forwarded field, and the nodes in it (RFC 7239, 4 to 6).</summary>
internal static class ForwardedText
{
    /// <summary>
    /// Returns the element's values without their quotes, or null if any is invalid, unknown or repeated.
    /// </summary>
    public static Dictionary<string, string>? Read(string element)
    {
        var values = new Dictionary<string, string>();
        foreach (string[] pair in element.Split(';').Select(static p => p.Split('=', 2)))
        {
            bool quoted = pair[^1] is ['"', .., '"'];
            string value = quoted ? pair[^1][1..^1] : pair[^1];
            bool good = pair switch
            {
                ["proto", _] => value is "http" or "https",
                ["host", _] => IsHost(value),
                ["for" or "by", _] => Node(value) is not null,
                _ => false,
            };
            if (!good || (!quoted && value.Contains(':')) || !values.TryAdd(pair[0], value))
            {
                return null;
            }
        }

        return values;
    }

    /// <summary>Splits a node into name and port. Returns null if the text is not a valid node.</summary>
    public static (string Name, string? Port)? Node(string text)
    {
        var (name, port) = Split(text);
        bool isValidName = name == "unknown" || IsHidden(name) || Address(name) is not null;
        if (isValidName && (port is null || IsHidden(port) || IsPort(port)))
        {
            return (name, port);
        }

        return null;
    }

    public static bool IsHost(string text)
    {
        var (name, port) = Split(text);
        if (name.Length == 0)
        {
            return false;
        }

        bool isDnsName = name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-');
        return (isDnsName || Address(name) is not null) && (port is null || IsPort(port));
    }

    /// <summary>Parses a dotted IPv4 address, or an IPv6 address in brackets. Returns null for anything else.</summary>
    public static IPAddress? Address(string name)
    {
        if (!IPAddress.TryParse(name, out var address))
        {
            return null;
        }

        if (address.AddressFamily == AddressFamily.InterNetwork)
        {
            return address.ToString() == name ? address : null;
        }

        return name is ['[', .., ']'] && !name.Contains('%') ? address : null;
    }

    /// <summary>Formats a sample as a node's name. Returns null if it cannot be one.</summary>
    public static string? Name(SampleScope scope, Sample sample) => (sample.Type, Text(scope, sample)) switch
    {
        (SampleType.Ipv4, var text) => text,
        (SampleType.Ipv6, var text) => $"[{text}]",
        (_, "") => "unknown",
        (_, var text) => Hidden(text),
    };

    /// <summary>Formats a sample as a node's port. Returns null if it cannot be one.</summary>
    public static string? Port(SampleScope scope, Sample sample)
    {
        if (sample.Type != SampleType.Sint)
        {
            return Hidden(Text(scope, sample));
        }

        if (sample.Integer is > 0 and <= ushort.MaxValue)
        {
            return Text(scope, sample);
        }

        return null;
    }

    private static string? Text(SampleScope scope, Sample sample)
    {
        if (!SampleCasts.Apply(scope, ref sample, SampleType.Str))
        {
            return null;
        }

        return ByteText.Of(sample.Bytes);
    }

    private static string? Hidden(string? text) => IsHidden("_" + text) ? "_" + text : null;

    private static bool IsHidden(string text) =>
        text is ['_', _, ..] && text.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-');

    private static bool IsPort(string text) => text.All(char.IsAsciiDigit) && ushort.TryParse(text, out _);

    private static (string Name, string? Port) Split(string text)
    {
        int at = text.LastIndexOf(':');
        return at > text.LastIndexOf(']') ? (text[..at], text[(at + 1)..]) : (text, null);
    }
}
