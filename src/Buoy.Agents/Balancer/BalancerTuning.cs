using Buoy.Catalog;

namespace Buoy.Agents.Balancer;

/// <summary>The parameters of the built-in balancer that can change without a restart.</summary>
/// <param name="HangTimeoutMs">The value of hang_timeout, or null if it is not set.</param>
/// <param name="Problem">
/// Describes an invalid value. Its default applies instead, because a typo must not stop a balancer.
/// </param>
public sealed record BalancerTuning(int? HangTimeoutMs = null, bool SharesState = true, string? Problem = null)
{
    public const int DefaultHangTimeoutMs = 3000;

    private const string HangTimeout = "hang_timeout", ShareState = "share_runtime_state";
    private const int MinMs = 1000, MaxMs = 3_600_000;

    public static IReadOnlyList<string> Names { get; } = [HangTimeout, ShareState];

    public static BalancerTuning Read(Func<string, string?> valueOf) =>
        Read(Names.ToDictionary(static name => name, name => valueOf(name) ?? ""));

    public static BalancerTuning Read(IReadOnlyDictionary<string, string> parameters) =>
        Read(new ParameterReader(BuiltInAgents.Haproxy, parameters));

    internal static BalancerTuning Read(ParameterReader r)
    {
        bool shares = r.Flag(ShareState) || r.Failure is not null;
        string? text = r.Given(HangTimeout);
        long? ms = Interval.Parse(text ?? "", 1000);
        int? timeout = ms is >= MinMs and <= MaxMs ? (int)ms : null;
        if (text is not null && timeout is null)
        {
            r.Wrong(HangTimeout, text, "a time from 1s to 1h");
        }

        return new(timeout, shares, r.Failure?.Reason);
    }
}
