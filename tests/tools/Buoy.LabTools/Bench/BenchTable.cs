using System.Globalization;
using Spectre.Console;

namespace Buoy.Integration.Tests.Bench;

/// <summary>The benchmark's result: Buoy's medians, and their ratios to the peers'.</summary>
internal sealed class BenchTable
{
    public const string Ours = "buoy", Haproxy = "haproxy", Again = "again", Nginx = "nginx";
    private readonly Table _table = new Table { Border = TableBorder.Markdown }.AddColumns(
        "workload", "threads", "unit", "rate/s", "CPU µs", "CPU ratio", "(noise)", "to nginx", "p50 µs", "p99 µs",
        "p99 ratio", "(noise)", "to nginx", "errors");

    /// <param name="rounds">By the name of each side that took part.</param>
    public void Add(string workload, int threads, string unit, Dictionary<string, List<BenchSide.Figures>> rounds)
    {
        double Median(string side, Func<BenchSide.Figures, double> of)
        {
            double[] sorted = [.. rounds.GetValueOrDefault(side, []).Select(of).Order()];
            return sorted.Length == 0 ? 0 : (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
        }

        string Number(Func<BenchSide.Figures, double> of) => Median(Ours, of) is > 0 and var value
            ? value.ToString(value < 100 ? "F2" : "F0", CultureInfo.InvariantCulture) : "";

        string Ratio(string side, string peer, Func<BenchSide.Figures, double> of) =>
            Median(peer, of) is > 0 and var theirs
                ? (Median(side, of) / theirs).ToString("F2", CultureInfo.InvariantCulture) : "";

        string[] Ratios(Func<BenchSide.Figures, double> of) =>
            [Ratio(Ours, Haproxy, of), Ratio(Again, Haproxy, of), Ratio(Ours, Nginx, of)];

        bool isPaced = workload.StartsWith("rate", StringComparison.Ordinal);
        foreach (var (peer, name) in ((string, string)[])[(Haproxy, "HAProxy"), (Nginx, "nginx")])
        {
            if (rounds.TryGetValue(peer, out var theirs))
            {
                // A run with errors gets no figure: refusing a request is cheaper than serving it.
                FigureLog.Record("table", $"`{workload}`" + (isPaced ? ", p99" : ""),
                    threads == 1 ? $"to {name}" : $"{threads} threads, to {name}",
                    rounds[Ours].Exists(static f => f.Errors > 0) ? []
                        : FigureLog.Ratios(rounds[Ours], theirs, f => isPaced ? f.P99 : f.Cpu));
            }
        }

        _table.AddRow(
        [
            workload, $"{threads}", unit, Number(f => f.Rate), Number(f => f.Cpu), .. Ratios(f => f.Cpu),
            Number(f => f.P50), Number(f => f.P99), .. Ratios(f => f.P99),
            string.Join('/', rounds.Values.Select(side => side.Sum(f => f.Errors))),
        ]);
    }

    public void Print()
    {
        AnsiConsole.Profile.Width = Math.Max(AnsiConsole.Profile.Width, 180);
        AnsiConsole.Write(_table);
        Console.WriteLine(
            "rate and times are Buoy's; ratio = Buoy / HAProxy, lower is better; noise = HAProxy / itself;\n"
            + "errors: HAProxy, again, nginx, Buoy; idle: bytes of memory a connection");
    }
}
