using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Buoy.Shell.Tests;

/// <summary>BUOY_MON_XML=2.42: crm_mon's XML as Pacemaker 3.0 prints it.</summary>
public sealed partial class NewerStatusXmlTests
{
    private static readonly string Base =
        Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests/tools/base.xml");

    [Theory]
    [InlineData("2.42", "orphaned=\"false\" removed=\"false\" blocked=\"false\" maintenance=\"false\" managed=")]
    [InlineData("2.42", "<cluster_options fencing-enabled=\"true\" fencing-timeout-ms=\"60000\" ")]
    [InlineData("2.25", "orphaned=\"false\" blocked=\"false\" managed=")]
    [InlineData(null, "api-version=\"2.25\"")]
    [InlineData("3", "crm_mon: BUOY_MON_XML is '3': expected 2.25 or 2.42")]
    public void CrmMon_ByTheVariable_ChoosesItsXml(string? version, string text) =>
        Assert.Contains(text, Ours(Base, "--output-as=xml", version), StringComparison.Ordinal);

    [Theory]
    [InlineData("", "", "--output-as=xml")]
    [InlineData("", "", "--output-as=xml -r -n")]
    [InlineData("", "", "--output-as=xml --exclude=all --include=nodes")]
    [InlineData("(?s)<tickets>.*</tickets>", "", "--output-as=xml")]
    [InlineData("(?s)<status>.*</status>", "<status/>", "--output-as=xml")]
    [InlineData("(?s)<(lrm|transient_attributes) .*?</\\1>| update-\\w+=\"[^\"]*\"", "", "--output-as=xml")]
    [InlineData("rc-code=\"1\" op-status=\"0\"", "rc-code=\"1\" op-status=\"2\"", "--output-as=xml")]
    [Long(Tier.Compare)]
    public void CrmMon_OfTheSameCib_PrintsWhatTheNewestOriginalPrints(string pattern, string instead, string options)
    {
        Assert.SkipWhen(SharedData.NewestOriginals is null, "no root with the newest originals (tests/originals.sh)");
        string root = SharedData.NewestOriginals, inside = $"/tmp/buoy-{Guid.NewGuid():N}.xml";
        string cib = File.ReadAllText(Base);
        Assert.Matches(pattern, cib);
        File.WriteAllText(root + inside, Regex.Replace(cib, pattern, instead));
        try
        {
            var start = new ProcessStartInfo("chroot", [root, "crm_mon", .. options.Split(' ')])
            {
                RedirectStandardOutput = true, Environment = { ["CIB_file"] = inside, ["LC_ALL"] = "C" },
            };
            using Process original = Process.Start(start)!;
            Assert.Equal(
                Moment().Replace(original.StandardOutput.ReadToEnd(), ""),
                Moment().Replace(Ours(root + inside, options, "2.42"), ""));
        }
        finally
        {
            File.Delete(root + inside);
        }
    }

    private static string Ours(string file, string options, string? version)
    {
        var output = new StringWriter();
        var services = new ShellServices { CibFile = file, Variable = name => name == "BUOY_MON_XML" ? version : null };
        Tools.ToolTable.Create(services)["crm_mon"](options.Split(' '), TextReader.Null, output, output);
        return output.ToString();
    }

    /// <summary>The root need not have this machine's time zone.</summary>
    [GeneratedRegex("(?<=(time|last-[a-z-]+)=\")[^\"]*")]
    private static partial Regex Moment();
}
