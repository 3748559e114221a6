using System.Globalization;

namespace Buoy.Lab.Pattern;

/// <summary>What the clients saw in an interval, times in ms.</summary>
/// <param name="New">New connections that ended in it, well or not.</param>
/// <param name="Failed">Of these, without the right answer within two seconds.</param>
/// <param name="Ended">Long-lived connections that ended, by a reset or otherwise (each is opened anew).</param>
/// <param name="Wrong">Wrong bytes.</param>
/// <param name="StallMs"> Slowest way of a stream's piece from its server to the client: both note the time, so that
/// neither's own lateness to send counts. </param>
/// <param name="SlowestMs">Slowest answer to a question, on a new connection or an old one.</param>
/// <param name="OutageMs">Longest time from one answer on a new connection to the next.</param>
/// <param name="LateMs">How late this program itself was at worst: no fault of the service.</param>
/// <param name="Alive">Long-lived connections that are open.</param>
/// <param name="Errors">Kinds of failures, separated by commas.</param>
internal sealed record PatternFigures(
    int New, int Failed, int Ended, long Wrong, double StallMs, double SlowestMs, double OutageMs, double LateMs,
    int Alive, string Errors)
{
    public static PatternFigures None { get; } = new(0, 0, 0, 0, 0, 0, 0, 0, 0, "");

    public static PatternFigures Parse(string line)
    {
        string[] w = line.Split(' ', 10);
        var c = CultureInfo.InvariantCulture;
        return new PatternFigures(int.Parse(w[0], c), int.Parse(w[1], c), int.Parse(w[2], c), long.Parse(w[3], c),
            double.Parse(w[4], c), double.Parse(w[5], c), double.Parse(w[6], c), double.Parse(w[7], c),
            int.Parse(w[8], c), w[9]);
    }

    /// <summary>Both intervals as one.</summary>
    public PatternFigures And(PatternFigures later) => new(
        New + later.New, Failed + later.Failed, Ended + later.Ended, Wrong + later.Wrong,
        Math.Max(StallMs, later.StallMs), Math.Max(SlowestMs, later.SlowestMs), Math.Max(OutageMs, later.OutageMs),
        Math.Max(LateMs, later.LateMs), later.Alive,
        string.Join(' ', Errors, later.Errors).Trim());

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{New} {Failed} {Ended} {Wrong} {StallMs:0.0} {SlowestMs:0.0} {OutageMs:0.0} {LateMs:0.0} {Alive} {Errors}");
}
