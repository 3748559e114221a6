namespace Buoy.Balancer.Trials;

/// <summary>A setting that clients depend on, and that no replay shows.</summary>
/// <param name="Place">For instance "backend web", or "server web/web1".</param>
/// <param name="Value">For people. An empty name with an empty value only says that the place exists.</param>
/// <param name="IsSuspect">It is a time below a second without a unit, so seconds were probably meant.</param>
public sealed record UnseenSetting(string Place, string Name, string Value, bool IsSuspect = false)
{
    public const string Share = "share of the clients";

    public static UnseenSetting Of(TraceEvent e) => new(e.Fields[0], e.Fields[1], e.Fields[2], e.Fields[3] != "");

    public TraceEvent ToEvent() => new(TraceKind.Setting, Place, Name, Value, IsSuspect ? "suspect" : "");
}
