using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>What real clients get at one port. Released names never change.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PortState>))]
public enum PortState
{
    /// <summary>Only in the verdict, and never sent: see <see cref="PortReport.Shown"/>.</summary>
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
/// <param name="Arrived">At least so many. Of those that are not accepted, about a hundred a second are seen.</param>
public sealed record PortReport(int Port, PortState State, long Arrived, long Accepted, long Answered)
{
    [JsonIgnore]
    public bool IsFailing => State > PortState.Served;

    /// <summary>Clients that reach a server show that the node works. Only a response shows that they are served.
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

    /// <summary>Only between daemons: it has not responded here, but is known not to be one-way.</summary>
    public bool? Responds { get; init; }

    /// <summary>Only between daemons: recent clients, so that the next active node tells them from scanners.</summary>
    public IReadOnlyList<uint>? Regulars { get; init; }

    /// <summary>Only between daemons: what the next active node compares its clients with.</summary>
    public ClientRates? Usual { get; init; }

    /// <summary>Null: about as many clients get a response as before.</summary>
    public SuccessRateDrop? Drop { get; init; }

    /// <summary>The maxconn that keeps its clients from being accepted, in words. Null: none is the cause.</summary>
    public string? Limit { get; init; }
}

/// <summary>Clients a second, as the mean of so many seconds.</summary>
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

/// <summary>No <see cref="PortState"/> says this, because those can take a move back, and this must not.</summary>
public sealed record PortRefusal(int Port, RefusalKind Kind);

/// <summary>What the node that has a floating IP measures there.</summary>
/// <param name="Ports">Those that have had clients. Null: no built-in balancer counts them.</param>
/// <param name="Down">Backends without a server, and whether clients miss each.</param>
/// <param name="Stranger">The MAC address of another host that uses the address.</param>
public sealed record TrafficReport(
    string Resource, string Address, string Node, IReadOnlyList<PortReport>? Ports,
    IReadOnlyDictionary<string, bool> Down, string? Stranger = null)
{
    /// <summary>New TCP clients a second, over the last minute. Null: not counted, as up to release 0.5.0.</summary>
    public double? ClientRate { get; init; }

    /// <summary>Null: not looked for, as up to release 0.6.0.</summary>
    public IReadOnlyList<PortRefusal>? Refusals { get; init; }

    /// <summary>The backends for which the node has no free local port. Null: there is none.</summary>
    public IReadOnlyList<string>? WithoutPorts { get; init; }

    /// <summary>While clients fail: the backends whose servers are at their maxconn. Null: there is none.</summary>
    public IReadOnlyList<string>? Queueing { get; init; }

    [JsonIgnore]
    public bool IsServed => Ports?.Any(static p => p.State == PortState.Served) == true;
}
