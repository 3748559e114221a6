using System.Xml.Linq;
using Buoy.Scheduler.Unpack;

namespace Buoy.Scheduler.Tests;

public sealed class CrmSimulateTests
{
    private const string Cib = """
        <cib have-quorum="1"><configuration><crm_config><cluster_property_set id="o">
          <nvpair id="o1" name="fencing-enabled" value="false"/></cluster_property_set></crm_config>
          <nodes><node id="1" uname="n1"><utilization id="u"><nvpair id="u1" name="cpu" value="4"/></utilization></node></nodes>
          <resources><primitive id="r" class="ocf" provider="pacemaker" type="Dummy">
            <utilization id="v"><nvpair id="v1" name="cpu" value="1"/></utilization></primitive></resources>
          <constraints><rsc_order id="x" first="nobody" then="r"/></constraints></configuration>
          <status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>
        """;

    [Theory]
    [InlineData("", false, false)]
    [InlineData("-R", true, false)]
    [InlineData("-S", true, true)]
    public void Run_RunAndSimulate_PrintTheirParts(string option, bool summary, bool execution)
    {
        string text = Run(option, out int code);

        Assert.Equal(0, code);
        Assert.Contains("Current cluster status:", text);
        Assert.Equal(summary, text.Contains("Transition Summary:"));
        Assert.Equal(execution, text.Contains("Executing Cluster Transition:"));
    }

    /// <summary>Discovery on the nodes of a rule alone, and no node fits it: the original starts the resource nowhere.
    /// </summary>
    [Theory]
    [InlineData("exclusive", "nobody", "-INFINITY")]
    [InlineData("exclusive", "n1", "0")]
    [InlineData("never", "nobody", "0")]
    public void Run_ExclusiveDiscoveryByARule_HoldsWhereNoNodeFits(string discovery, string node, string score)
    {
        string cib = Cib.Replace("<rsc_order id=\"x\" first=\"nobody\" then=\"r\"/>", $"""
            <rsc_location id="l" rsc="r" resource-discovery="{discovery}"><rule id="u" score="0">
              <expression id="e" attribute="#uname" operation="eq" value="{node}"/></rule></rsc_location>
            """);
        string text = "";
        CrmSimulate.Run(
            ["-s", "-x", "x"], SmallCib.Now, PosixRegex.Match, _ => new StringReader(cib), (_, _) => { },
                t => text += $"{t}");
        Assert.Contains($"r allocation score on n1: {score}\n", text);
    }

    [Fact]
    public void Run_Utilization_PrintsCapacityBeforeAndAfter()
    {
        string text = Run("-QU", out _);

        Assert.Equal("Original: n1 capacity: cpu=4\nRemaining: n1 capacity: cpu=3\n", text);
    }

    [Fact]
    public void Run_Verbose_AddsWhatWasWrongWithTheInput()
    {
        Assert.DoesNotContain("'nobody' does not exist", Run("-R", out _));
        Assert.Contains("'nobody' does not exist", Run("-RV", out _));
    }

    [Theory]
    [InlineData("--profile=x")]
    [InlineData("-P")]
    public void Run_UnknownOption_IsRefusedByName(string option)
    {
        string text = Run(option, out int code);

        Assert.Equal(64, code);
        Assert.Contains($"'{option}'", text);
    }

    /// <summary>What is left out of a CIB that is only read must not change what is said of it.</summary>
    [Fact]
    public void Run_WithAndWithoutTheWholeCib_SaysTheSame()
    {
        foreach ((_, XElement cib) in Rules.RuleTests.Clusters())
        {
            string Say(params string[] more)
            {
                string text = "";
                CrmSimulate.Run(
                    ["-x", "f", "-S", .. more], SmallCib.Now, PosixRegex.Match, _ => new StringReader(cib.ToString()),
                        (_, _) => { },
                    t => text += $"{t}");
                return text;
            }

            Assert.Equal(Say("-O", "out"), Say());
        }
    }

    /// <summary>Digests as recorded in cases of the original's data.</summary>
    [Theory]
    [InlineData(10000, "4811cef7f7f94e3a35a70be7916cb2fd")]
    [InlineData(0, "f2317cad3d54cec5d7d7aa7d0bf35cf8")]
    public void All_SecretParameters_TimeoutCountsForRecurringOperations(long intervalMs, string expected)
    {
        var secret = new Dictionary<string, string> { ["passwd"] = "x" };

        OperationDigests digests = OperationDigest.All(
            secret, new Dictionary<string, string>(), intervalMs, 20000, null, " passwd ");

        Assert.Equal(expected, digests.Secure);
        Assert.Equal("f2317cad3d54cec5d7d7aa7d0bf35cf8", digests.SecureWithoutTimeout);
    }

    private static string Run(string option, out int code)
    {
        string text = "";
        string[] args = option.Length == 0 ? ["-x", "f"] : ["-x", "f", option];
        code = CrmSimulate.Run(
            args, SmallCib.Now, PosixRegex.Match, _ => new StringReader(Cib), (_, _) => { }, t => text += $"{t}");
        return text;
    }
}
