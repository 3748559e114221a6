using System.Net;
using System.Net.Sockets;
using Buoy.Balancer.Language;

namespace Buoy.Balancer.Expressions.Samples;

/// <summary>One element of a Forwarded field, and the nodes in it (RFC 7239, 4 to 6).</summary>
internal static class ForwardedText
{
    /// <summary>Its values without their quotes; null where any is wrong, unknown or there twice.</summary>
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

    /// <summary>Null where it is no node.</summary>
    public static (string Name, string? Port)? Node(string text)
    {
        if (Split(text) is var (name, port)
            && (name == "unknown" || IsHidden(name) || Address(name) is not null)
            && (port is null || IsHidden(port) || IsPort(port)))
        {
            return (name, port);
        }

        return null;
    }

    public static bool IsHost(string text) => Split(text) is ({ Length: > 0 } name, var port)
        && (name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-') || Address(name) is not null)
        && (port is null || IsPort(port));

    /// <summary>Four numbers, or IPv6 in brackets.</summary>
    public static IPAddress? Address(string name)
    {
        if (IPAddress.TryParse(name, out var address)
            && (address.AddressFamily == AddressFamily.InterNetwork ? address.ToString() == name
                : name is ['[', .., ']'] && !name.Contains('%')))
        {
            return address;
        }

        return null;
    }

    /// <summary>A sample as a node's name; null where it cannot be one.</summary>
    public static string? Name(SampleScope scope, Sample sample) => (sample.Type, Text(scope, sample)) switch
    {
        (SampleType.Ipv4, var text) => text,
        (SampleType.Ipv6, var text) => $"[{text}]",
        (_, "") => "unknown",
        (_, var text) => Hidden(text),
    };

    /// <summary>Likewise as its port.</summary>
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

    private static (string Name, string? Port) Split(string text) =>
        text.LastIndexOf(':') is var at && at > text.LastIndexOf(']') ? (text[..at], text[(at + 1)..]) : (text, null);
}
