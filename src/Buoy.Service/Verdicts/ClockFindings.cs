using Buoy.Control;

namespace Buoy.Service.Verdicts;

/// <summary>Names the nodes whose clocks differ. Which one is right, only an operator or a time server knows.</summary>
internal static class ClockFindings
{
    public static IEnumerable<Finding> Of(IReadOnlyList<ClockDeviation>? clocks) =>
        from clock in clocks ?? []
        let length = Length(Math.Abs(clock.AheadSeconds))
        let direction = clock.AheadSeconds > 0 ? "ahead of" : "behind"
        select Finding.Warning(Reason.ClocksDiffer,
            $"The clock of {clock.Node} is {length} {direction} that of {clock.Reference}",
            $"Blocks, pauses and alerts go by the clock of {clock.Reference}.",
            $"Check the time service on {clock.Node} and {clock.Reference}: timedatectl");

    private static string Length(double seconds) => seconds switch
    {
        < 120 => $"{seconds:F0} s",
        < 90 * 60 => $"{seconds / 60:F0} min",
        < 48 * 3600 => $"{seconds / 3600:F0} h",
        _ => $"{seconds / 86_400:F0} days",
    };
}
