using System.Net;
using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>A request that the operator has named as the proof that clients are served.</summary>
/// <param name="Address">The floating IP that gets the connection, whatever host the URL has.</param>
/// <param name="Timeout">Seconds for the whole request.</param>
public sealed record Probe(string Url, string Address, int Timeout = Probe.DefaultTimeout)
{
    public const int DefaultTimeout = 5;

    /// <summary>The expected HTTP status, or null to accept any below 400.</summary>
    public int? Status { get; init; }

    /// <summary>Text that the response body must contain.</summary>
    public string? Text { get; init; }

    /// <summary>The PEM file of the CAs to trust, or null to use the system's.</summary>
    public string? Ca { get; init; }

    /// <summary>The PEM file of a client certificate and its key.</summary>
    public string? Cert { get; init; }

    public bool IsInsecure { get; init; }

    /// <summary>Whether only the name and the dates of the server's certificate are verified.</summary>
    public bool TrustsAnyIssuer { get; init; }

    /// <summary>Whether only the nodes that have the floating IP run the probe.</summary>
    public bool IsLocal { get; init; }

    /// <summary>How messages, the status and the metrics name it.</summary>
    [JsonIgnore]
    public string Name => NameOf(Url);

    [JsonIgnore]
    public IPEndPoint Target => new(IPAddress.Parse(Address), new Uri(Url).Port);

    [JsonIgnore]
    public bool OnlyConnects => Url.StartsWith("tcp:", StringComparison.Ordinal);

    [JsonIgnore]
    public string Expectation
    {
        get
        {
            string status = Status is null ? "a status below 400" : $"status {Status}";
            string text = Text is null ? "" : $" with the text '{Text}'";
            return OnlyConnects ? "a connection" : status + text;
        }
    }

    /// <summary>Returns a URL without its query, which can hold a token.</summary>
    public static string NameOf(string url) => url.Split('?')[0];

    /// <param name="got">The <see cref="ProbeResult.Got"/> of those nodes.</param>
    public string DescribeFailure(string nodes, string got) =>
        $"the probe {Name} fails on {nodes}: it expected {Expectation} from {Target}, and got {got}";
}

/// <param name="Got">Describes the outcome, phrased to follow the word "got" in a message.</param>
public sealed record ProbeResult(bool Passed, string Got)
{
    public int? Status { get; init; }

    public bool IsCertificateFault { get; init; }

    /// <summary>
    /// Whether the probing node itself is at fault, so that the result says nothing about the service.
    /// </summary>
    public bool IsOwnFault { get; init; }
}

/// <param name="FailsSince">When the probe began to fail, in seconds since 1970.</param>
public sealed record ProbeReport(Probe Probe, ProbeResult Result, long? FailsSince);

/// <summary>
/// The probe results of one node. A probe that has neither passed nor failed there yet has no report.
/// </summary>
/// <param name="Sources">The addresses from which the node's probes have connected.</param>
public sealed record NodeProbes(string Node, IReadOnlyList<ProbeReport> Reports, IReadOnlyList<string> Sources);

/// <summary>Asks a node to run probes now. It responds with a list of one <see cref="ProbeResult"/> for each.</summary>
/// <param name="Requests">
/// The number of requests sent at once for each probe, of which one must pass. With 0, nothing is sent: it only
/// announces a trial run of new probes, so that their connections are not counted as clients.
/// </param>
public sealed record ProbeRequest(IReadOnlyList<Probe> Probes, int Requests)
{
    /// <summary>Precedes the JSON in the body of <see cref="ControlCommand.Probe"/>.</summary>
    public const string Prefix = "probes ";

    /// <summary>A probe counts as failing after this many failed requests in a row.</summary>
    public const int Tries = 3;

    /// <summary>The probes for which the node waits only briefly if they are already failing there.</summary>
    public IReadOnlyList<Probe>? Optional { get; init; }
}
