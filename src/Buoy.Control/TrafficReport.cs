using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>
/// How real clients fare at one port. The names are sent between nodes, so released ones must never change.
/// </summary>
[JsonConverter(typeof(JsonStringEnumConverter<PortState>))]
public enum PortState
{
    /// <summary>
    /// Clients reach a server, but no response was seen. It is only shown, never sent; see
    /// <see cref="PortReport.Shown"/>.
    /// </summary>
    NotChecked = -1,

    /// <summary>Nobody was served in the last ten seconds, and nothing shows that clients fail.</summary>
    Idle,
    Served,

    /// <summary>Clients arrive, and the balancer gets none of them.</summary>
    NotAccepted,

    /// <summary>The balancer gets clients, and none of them gets a response.</summary>
    NotAnswered,
}

/// <summary>The TCP clients of one port. The numbers are totals since the floating IP came to its node.</summary>
/// <param name="Arrived">
/// A lower bound of the clients that arrived. Of those that are not accepted, only about a hundred a second are seen.
/// </param>
public sealed record PortReport(int Port, PortState State, long Arrived, long Accepted, long Answered)
{
    [JsonIgnore]
    public bool IsFailing => State > PortState.Served;

    /// <summary>
    /// The state to show to the user. Clients that reach a server prove that the node works, but only a response proves
    /// that they are served.
    /// </summary>
    [JsonIgnore]
    public PortState Shown
    {
        get
        {
            if (State == PortState.Served && Answered == 0)
            {
                return PortState.NotChecked;
            }

            return State;
        }
    }

    /// <summary>
    /// Sent only between daemons. True if the port has sent no response on this node, but its protocol is known to have
    /// responses.
    /// </summary>
    public bool? Responds { get; init; }

    /// <summary>
    /// Sent only between daemons. The recent clients, so that the next active node can tell them from scanners.
    /// </summary>
    public IReadOnlyList<uint>? Regulars { get; init; }

    /// <summary>Sent only between daemons. The usual rates, with which the next active node compares its own.</summary>
    public ClientRates? Usual { get; init; }

    /// <summary>
    /// The drop in the share of clients that get a response, or null if that share is about as usual.
    /// </summary>
    public SuccessRateDrop? Drop { get; init; }

    /// <summary>
    /// Describes the maxconn that keeps the port's clients from being accepted. Null if no maxconn is the cause.
    /// </summary>
    public string? Limit { get; init; }
}

/// <summary>Rates in clients per second, averaged over <c>Seconds</c> seconds.</summary>
/// <param name="Waiting">TCP clients that reached a server, and got no byte in that second.</param>
public readonly record struct ClientRates(int Seconds, float Answered, float Failed, float Waiting);

/// <summary>The percentage of clients that got a response in the last ten seconds, and before them.</summary>
public sealed record SuccessRateDrop(int Now, int Before);

/// <summary>Why clients fail before the balancer can serve them.</summary>
public enum RefusalKind
{
    /// <summary>The port has lost its listener, and its usual clients keep arriving.</summary>
    Closed,

    /// <summary>The floating IP has never had a client, and some keep arriving at a port without a listener.</summary>
    NeverOpen,

    /// <summary>The port's usual clients fail the TLS handshake, are not understood, or get no backend.</summary>
    Rejected,
}

/// <summary>
/// A port at which clients are refused. This is separate from <see cref="PortState"/>, because those states can roll
/// back a move, and a refusal must not.
/// </summary>
public sealed record PortRefusal(int Port, RefusalKind Kind);

/// <summary>What the node that has a floating IP measures there.</summary>
/// <param name="Ports">The ports that have had clients, or null if no built-in balancer counts them.</param>
/// <param name="Down">The backends that have no server available, each with whether clients are asking for it.</param>
/// <param name="Stranger">The MAC address of another host that uses the address.</param>
public sealed record TrafficReport(
    string Resource, string Address, string Node, IReadOnlyList<PortReport>? Ports,
    IReadOnlyDictionary<string, bool> Down, string? Stranger = null)
{
    /// <summary>New TCP clients per second over the last minute. Null if they are not counted.</summary>
    public double? ClientRate { get; init; }

    /// <summary>The ports at which clients are refused. Null if the node does not check for that.</summary>
    public IReadOnlyList<PortRefusal>? Refusals { get; init; }

    /// <summary>The backends for which the node has no free local port, or null if there are none.</summary>
    public IReadOnlyList<string>? WithoutPorts { get; init; }

    /// <summary>
    /// The backends whose servers are at their maxconn while clients fail, or null if there are none.
    /// </summary>
    public IReadOnlyList<string>? Queueing { get; init; }

    /// <summary>What fails a part of the node's clients. Only its first report has it.</summary>
    public IReadOnlyList<FailingTraffic>? Failing { get; init; }

    [JsonIgnore]
    public bool IsServed => Ports?.Any(static p => p.State == PortState.Served) == true;
}
