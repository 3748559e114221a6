using System.Globalization;
using System.Net;

namespace Buoy.Features.Kubernetes;

/// <summary>The servers of <c>buoy init --kubernetes</c>, and their section of haproxy.cfg. It does no I/O.</summary>
internal sealed class ApiServers
{
    private const string Option = "--kubernetes";

    private readonly List<(string Name, IPEndPoint At)> _servers;

    /// <param name="words">Each is [NAME=]IP[:PORT].</param>
    /// <param name="isOwn">Returns whether an address belongs to this machine.</param>
    /// <param name="further">More floating IPs that clients use.</param>
    /// <exception cref="FormatException">An option is wrong. The message names it.</exception>
    public ApiServers(IEnumerable<string> words, IPAddress? floating, Func<IPAddress, bool> isOwn,
        IEnumerable<IPAddress>? further = null)
    {
        _servers = [.. words.SelectMany(static w => w.Split(',')).Select(Read)];
        if (floating is null || _servers.Exists(s => s.At.Address.Equals(floating)))
        {
            throw new FormatException($"{Option} needs --address, with an address that no API server has");
        }

        if (_servers.SelectMany(static s => (string[])[s.Name, $"{s.At}"]).CountBy(static s => s)
            .FirstOrDefault(static c => c.Value > 1).Key is { } twice)
        {
            throw new FormatException($"{Option} has {twice} twice");
        }

        Listener = new([floating, .. further?.Distinct() ?? []], ApiListener.DefaultPort,
            _servers.Exists(s => s.At.Port == ApiListener.DefaultPort && isOwn(s.At.Address)));
    }

    public ApiListener Listener { get; }

    /// <summary>
    /// Returns the text to append to a haproxy.cfg, or an empty string if it has the section already.
    /// </summary>
    /// <exception cref="FormatException">Its section has other servers.</exception>
    public string MissingIn(string config)
    {
        string[][] lines = [.. config.Split('\n')
            .Select(static l => l.Split('#')[0].Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries))];
        if (!lines.Any(static l => l is ["listen" or "frontend" or "backend", ApiListener.Name, ..]))
        {
            return "\n" + Listener.Text([.. _servers.Select(static s => (s.Name, $"{s.At}"))]);
        }

        if (_servers.Find(s => !lines.Any(l => l is ["server", _, var at, ..] && at == $"{s.At}")).At is { } absent)
        {
            throw new FormatException($"{Option} names {absent}, but haproxy.cfg has a section "
                + $"'{ApiListener.Name}' without it: edit the file, and run 'buoy apply'");
        }

        return "";
    }

    private static (string, IPEndPoint) Read(string word, int index)
    {
        var (name, text) = word.Split('=') is [var given, var rest] ? (given, rest) : ($"cp{index + 1}", word);
        if (ReadEndPoint(text) is { Port: > 0 } at && ControlPlane.IsName(name))
        {
            return (name, at);
        }

        throw ControlPlane.Wrong(Option, word, "an API server's IP address, as in 192.0.2.21 or 192.0.2.21:6443");
    }

    private static IPEndPoint? ReadEndPoint(string text)
    {
        if (ControlPlane.ReadAddress(text) is { } plain)
        {
            return new IPEndPoint(plain, ApiListener.DefaultPort);
        }

        int colon = text.LastIndexOf(':');
        if (colon > 0 && ControlPlane.ReadAddress(text[..colon].Trim('[', ']')) is { } address
            && ushort.TryParse(text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out var port))
        {
            return new IPEndPoint(address, port);
        }

        return null;
    }
}
