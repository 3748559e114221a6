using System.Globalization;
using System.Net;

namespace Buoy.Balancer.Trials;

/// <summary>
/// What the balancer remembers of a recent request or TCP connection. It has no query, and no header but the host.
/// Texts have one character for each byte.
/// </summary>
/// <param name="Client">The address from which the connection came.</param>
/// <param name="Listener">The address and port to which it came.</param>
public sealed record SampledRequest(IPAddress Client, IPEndPoint Listener)
{
    /// <summary>Asks the cluster's socket of a balancer for its sample.</summary>
    public const string Command = "_getsample";

    /// <summary>The first line of the response. It names the format, since a reload may change the release.</summary>
    public const string Header = "# sample 1", Off = "# sample off";

    /// <summary>The source and the destination in its PROXY header. Null if it had none.</summary>
    public (IPAddress Client, IPEndPoint Listener)? Proxied { get; init; }

    /// <summary>Null without TLS, and empty if the client has named no server.</summary>
    public string? Sni { get; init; }

    /// <summary>Empty for a TCP connection.</summary>
    public string Method { get; init; } = "";

    public string Host { get; init; } = "";

    public string Path { get; init; } = "";

    /// <summary>It is set for HTTP/3 too, which gives the rules the same absolute URL.</summary>
    public bool IsHttp2 { get; init; }

    /// <summary>How many requests it stands for.</summary>
    public double Weight { get; init; }

    /// <summary>Seconds since 1970.</summary>
    public long Time { get; init; }

    /// <summary>Returns null if the text is no sample of this format.</summary>
    public static List<SampledRequest>? ReadAll(string? text)
    {
        if (text?.Split('\n') is not [Header, .. var lines, _])
        {
            return null;
        }

        return [.. lines.Where(static line => line.Length > 0).Select(Parse)];
    }

    public static string WriteAll(IEnumerable<SampledRequest> requests) =>
        string.Concat(requests.Select(static request => request.ToLine()).Prepend(Header + '\n'));

    private static SampledRequest Parse(string line)
    {
        string[] words = [.. line.Split(' ').Select(Uri.UnescapeDataString)];
        return new(IPAddress.Parse(words[0]), IPEndPoint.Parse(words[1]))
        {
            Proxied = words[2] == "" ? null : (IPAddress.Parse(words[2]), IPEndPoint.Parse(words[3])),
            Sni = words[4] == "tls" ? words[5] : null,
            Method = words[6],
            Host = words[7],
            Path = words[8],
            Weight = double.Parse(words[9], CultureInfo.InvariantCulture),
            Time = long.Parse(words[10], CultureInfo.InvariantCulture),
            IsHttp2 = words.ElementAtOrDefault(11) == "h2",
        };
    }

    private string ToLine()
    {
        string[] words =
        [
            $"{Client}", $"{Listener}", $"{Proxied?.Client}", $"{Proxied?.Listener}", Sni is null ? "plain" : "tls",
            Sni ?? "", Method, Host, Path, Weight.ToString(CultureInfo.InvariantCulture), $"{Time}",
            IsHttp2 ? "h2" : "h1",
        ];
        return string.Join(' ', words.Select(Uri.EscapeDataString)) + '\n';
    }
}
