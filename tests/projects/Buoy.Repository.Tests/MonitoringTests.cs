using System.Diagnostics;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>Alerts and dashboard ask for metrics that exist.</summary>
public sealed partial class MonitoringTests
{
    private static readonly string Folder = Path.Combine(SharedData.Repository, "examples", "monitoring");

    private static readonly HashSet<string> Known = [.. Directory.EnumerateFiles(
        Path.Combine(SharedData.Repository, "src"), "*.cs", SearchOption.AllDirectories)
        .SelectMany(static f => Quoted().Matches(File.ReadAllText(f))).Select(static m => m.Groups[1].Value)];

    [Theory]
    [InlineData("buoy-alerts.yml")]
    [InlineData("buoy-grafana.json")]
    public void Metrics_OfAnExample_Exist(string file)
    {
        string[] asked = [.. Metric().Matches(File.ReadAllText(Path.Combine(Folder, file))).Select(static m => m.Value)
            .Distinct()];
        Assert.True(asked.Length > 5, "it asks for hardly anything");
        Assert.Equal([], asked.Where(static m => !Known.Contains(m)));
    }

    [Fact]
    public void Alerts_NeverMixClusters() => Assert.DoesNotMatch(
        @"\b(by|on) \((?!job)|\b(max|min|sum|count)\(", File.ReadAllText(Path.Combine(Folder, "buoy-alerts.yml")));

    [Fact]
    public void Dashboard_HasPanelsThatDoNotOverlap()
    {
        using var json = JsonDocument.Parse(File.ReadAllText(Path.Combine(Folder, "buoy-grafana.json")));
        var cells = new HashSet<(int, int)>();
        foreach (var at in json.RootElement.GetProperty("panels").EnumerateArray()
            .Select(static p => p.GetProperty("gridPos")))
        {
            int Of(string name) => at.GetProperty(name).GetInt32();
            Assert.True(Of("x") + Of("w") <= 24, "a panel is beyond the right edge");
            for (int i = 0; i < Of("w") * Of("h"); i++)
            {
                Assert.True(cells.Add((Of("x") + (i % Of("w")), Of("y") + (i / Of("w")))), "two panels overlap");
            }
        }
    }

    [Fact]
    [Long(Tier.Compare)]
    public void Alerts_PassPrometheusOwnCheck()
    {
        string promtool = SharedData.RequireProgram("promtool");
        using var p = Process.Start(new ProcessStartInfo(
            promtool, ["check", "rules", Path.Combine(Folder, "buoy-alerts.yml")])
        {
            RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        string said = p.StandardOutput.ReadToEnd() + p.StandardError.ReadToEnd();
        p.WaitForExit();
        Assert.True(p.ExitCode == 0, said);
    }

    [GeneratedRegex("\"(buoy_[a-z_]+)\"")]
    private static partial Regex Quoted();

    [GeneratedRegex(@"\bbuoy_[a-z_]+\b")]
    private static partial Regex Metric();
}
