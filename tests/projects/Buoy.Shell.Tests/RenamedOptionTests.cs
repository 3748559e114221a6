using Buoy.Cib;

namespace Buoy.Shell.Tests;

/// <summary>The shell tells of a cluster option what the cluster takes, by whichever name it is asked.</summary>
public sealed class RenamedOptionTests
{
    [Theory]
    [InlineData("fencing-enabled=false", "stonith-enabled", "false")]
    [InlineData("stonith-enabled=false", "fencing-enabled", "false")]
    [InlineData("stonith-timeout=5s fencing-timeout=9s", "stonith-timeout", "9s")]
    [InlineData("cluster-name=c", "fencing-action", "reboot")]
    public void GetProperty_ByEitherName_TellsWhatCounts(string set, string asked, string value)
    {
        using var shell = With(set);
        Assert.Equal((0, value + "\n", ""), shell.Crm(["configure", "get_property", asked]));
    }

    [Theory]
    [InlineData("fencing-action=burn", "fencing-action=burn: expected one of")]
    [InlineData("stonith-action=burn", "stonith-action=burn: expected one of")]
    [InlineData("fencing-action=poweroff", "fencing-action 'poweroff' is deprecated")]
    public void Verify_OfAWrongValue_NamesTheOptionAsItWasWritten(string set, string said)
    {
        using var shell = With(set);
        var output = new StringWriter();
        Tools.ToolTable.Create(shell.Services)["crm_verify"](
            ["-VV", "-x", shell.CibFile], TextReader.Null, output, output);
        Assert.Contains(said, output.ToString(), StringComparison.Ordinal);
    }

    private static OfflineShell With(string properties)
    {
        var cib = CibDocument.Empty();
        var pairs = properties.Split(' ').Select(p => p.Split('='))
            .Select(p => $"<nvpair id='{p[0]}' name='{p[0]}' value='{p[1]}'/>");
        cib.Section("crm_config")!.Add(System.Xml.Linq.XElement.Parse(
            $"<cluster_property_set id='cib-bootstrap-options'>{string.Concat(pairs)}</cluster_property_set>"));
        return new OfflineShell(cib.ToXml());
    }
}
