using System.Xml.Linq;

namespace Buoy.Scheduler.Tests;

/// <summary>
/// Date expressions on a machine in Berlin. The zone is the process's, so nothing else runs meanwhile.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
[Collection(Name)]
public sealed class TimeZoneTests : IDisposable
{
    public const string Name = "time zone";
    private readonly string? _zone = Environment.GetEnvironmentVariable("TZ");

    public TimeZoneTests() => Zone("Europe/Berlin");

    public void Dispose() => Zone(_zone);

    /// <summary>What crm_simulate 2.1.5 does with TZ=Europe/Berlin.</summary>
    [Theory]
    [InlineData("operation=\"gt\" start=\"2026-12-22 10:00:00\"", "2026-12-22 09:30:00Z", true)]
    [InlineData("operation=\"gt\" start=\"2026-12-22 10:00:00\"", "2026-12-22 08:30:00Z", false)]
    [InlineData("operation=\"gt\" start=\"20261222T1000\"", "2026-12-22 09:30:00Z", true)]
    [InlineData("operation=\"gt\" start=\"2026-12-22T10:00Z\"", "2026-12-22 09:30:00Z", false)]
    [InlineData("operation=\"lt\" end=\"2026-12-22 10\"", "2026-12-22 09:30:00Z", false)]
    [InlineData("operation=\"gt\" start=\"2026-12-22\"", "2026-12-21 23:30:00Z", false)]
    [InlineData("hours=\"9\"", "2026-12-22 09:30:00Z", true)]
    [InlineData("hours=\"9\"", "2026-12-22 09:30:00 +05:00", true)]
    [InlineData("hours=\"10\"", "1797931800", true)]
    [InlineData("hours=\"9\"", "1797931800", false)]
    [InlineData("hours=\"11\"", "1782898200", true)]
    public void Rule_OfATimeWithoutZone_IsLocal(string expression, string time, bool holds)
    {
        string date = expression.StartsWith("hours") ? $"operation=\"date_spec\"><date_spec id=\"s\" {expression}/>"
            : $"{expression}>";
        bool given = time.Contains('-');
        var cib = XElement.Parse($"""
            <cib have-quorum="1" {(given ? "" : $"execution-date=\"{time}\"")}><configuration><crm_config>
              <cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set>
              </crm_config><nodes><node id="1" uname="n1"/></nodes>
              <resources><primitive id="d" class="ocf" provider="pacemaker" type="Dummy"/></resources>
              <constraints><rsc_location id="l" rsc="d"><rule id="r" score="-INFINITY">
                <date_expression id="e" {date}</date_expression></rule></rsc_location></constraints></configuration>
              <status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>
            """);
        string text = "";
        Assert.Equal(0, CrmSimulate.Run(given ? ["-s", "-t", time, "-x", "x"] : ["-s", "-x", "x"],
            new DateTimeOffset(2026, 12, 22, 12, 0, 0, TimeSpan.FromHours(1)), PosixRegex.Match,
                _ => new StringReader(cib.ToString()),
            (_, _) => { }, t => text += $"{t}"));
        Assert.Equal(holds, text.Contains("d allocation score on n1: -INFINITY"));
    }

    private static void Zone(string? name)
    {
        Environment.SetEnvironmentVariable("TZ", name);
        TimeZoneInfo.ClearCachedData();
    }
}
