using System.Net;
using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>A request that the operator has named as the proof that clients are served.</summary>
/// <param name="Address">The floating IP that gets the connection, whatever host the URL has.</param>
/// <param name="Timeout">Seconds for the whole request.</param>
public sealed record Probe(string Url, string Address, int Timeout = Probe.DefaultTimeout)
{
    public const int DefaultTimeout = 5;

    /// <summary>Null: any below 400.</summary>
    public int? Status { get; init; }

    /// <summary>The body must contain it.</summary>
    public string? Text { get; init; }

    /// <summary>The PEM file of the authorities to trust. Null: the system's.</summary>
    public string? Ca { get; init; }

    /// <summary>The PEM file of a client certificate and its key.</summary>
    public string? Cert { get; init; }

    public bool IsInsecure { get; init; }

    /// <summary>Only the nodes that have the floating IP run it.</summary>
    public bool IsLocal { get; init; }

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
}

/// <param name="Got">What came, to follow the word "got".</param>
public sealed record ProbeResult(bool Passed, string Got)
{
    public int? Status { get; init; }

    public bool IsCertificateFault { get; init; }

    /// <summary>The node could not send the request, so this says nothing about the service.</summary>
    public bool IsOwnFault { get; init; }
}

/// <param name="FailsSince">Seconds since 1970.</param>
public sealed record ProbeReport(Probe Probe, ProbeResult Result, long? FailsSince);

/// <summary>A probe that has neither passed nor failed on the node yet has no report.</summary>
/// <param name="Sources">The addresses from which the node's probes have connected.</param>
public sealed record NodeProbes(string Node, IReadOnlyList<ProbeReport> Reports, IReadOnlyList<string> Sources);

/// <summary>Asks a node to run probes now. It responds with a list of one <see cref="ProbeResult"/> for each.</summary>
/// <param name="Requests">
/// So many are sent at once for each probe, and one of them must pass. 0 only announces the trial of new probes, so
/// that it does not count as a client.
/// </param>
public sealed record ProbeRequest(IReadOnlyList<Probe> Probes, int Requests)
{
    /// <summary>Stands before the JSON in the body of <see cref="ControlCommand.Probe"/>.</summary>
    public const string Prefix = "probes ";

    /// <summary>So many requests in a row must fail before their probe does.</summary>
    public const int Tries = 3;

    /// <summary>For these the node waits only briefly if they fail there already.</summary>
    public IReadOnlyList<Probe>? Optional { get; init; }
}
