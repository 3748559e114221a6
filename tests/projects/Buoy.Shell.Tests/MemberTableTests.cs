using System.Diagnostics;
using System.Xml.Linq;

namespace Buoy.Shell.Tests;

/// <summary>Each command on each kind of resource makes the changes of crmsh and Pacemaker 3.0.</summary>
public sealed class MemberTableTests
{
    private const string OnBoth = "clone:+clone groups:+inner groups:-inner promotable:+promotable";

    private static readonly string[] Targets = ["alone", "group", "clone", "groups", "promotable", "tag"];

    private static readonly string Cib = $"""
        <cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration><crm_config>
        <cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set>
        </crm_config><nodes><node id="1" uname="lb1"/><node id="2" uname="lb2"/></nodes><resources>{Primitive("alone")}
        <group id="group">{Primitive("g1")}{Primitive("g2")}</group><clone id="clone">{Primitive("c1")}</clone>
        <clone id="groups"><group id="inner">{Meta("inner")}{Primitive("i1")}{Primitive("i2")}</group></clone>
        <clone id="promotable"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/>
        </meta_attributes>{Primitive("p1")}</clone></resources><constraints/>
        <tags><tag id="tag"><obj_ref id="alone"/><obj_ref id="group"/></tag></tags></configuration><status/></cib>
        """;

    /// <param name="further">
    /// Where Buoy also changes a clone or a member, whose own attribute would defeat the command.
    /// </param>
    [Theory]
    [InlineData("crm resource start ID")]
    [InlineData("crm resource stop ID")]
    [InlineData("crm resource move ID lb2")]
    [InlineData("crm resource ban ID lb2")]
    [InlineData("crm resource manage ID", "group:-g1 group:-g2 groups:-i1 groups:-i2 tag:-g1 tag:-g2")]
    [InlineData("crm -F configure delete ID")]
    [InlineData("crm_resource -r ID --meta -p target-role -v Started", OnBoth)]
    [InlineData("crm_resource -r ID --meta -p target-role -v Stopped", "clone:+clone promotable:+promotable")]
    [InlineData("crm_resource -r ID --meta -p is-managed -v true", OnBoth)]
    [InlineData("crm_resource -r ID --meta -d target-role", "groups:-inner")]
    [InlineData("crm_resource -r ID --move -N lb2")]
    [InlineData("crm_resource -r ID --ban -N lb2")]
    [Long(Tier.Compare)]
    public void Command_OnEachKindOfResource_MakesTheSameChanges(string command, string further = "")
    {
        Assert.SkipWhen(SharedData.NewestOriginals is null, "no root with Pacemaker 3.0 (tests/originals.sh)");
        List<string> Changes(Func<string[], string> run) =>
        [
            .. from target in Targets
               let after = Facts(run(command.Replace("ID", target).Split(' ')))
               from fact in after.Except(Facts(Cib)).Concat(Facts(Cib).Except(after))
               select $"{target}:{(after.Contains(fact) ? '+' : '-')}{fact}",
        ];
        var (theirs, ours) = (Changes(Theirs), Changes(Ours));
        Assert.NotEmpty(theirs);
        Assert.Empty(theirs.Except(ours));
        Assert.Equal(further, string.Join(' ', ours.Except(theirs).Select(static c => c.Split('.')[0])));
    }

    private static string Primitive(string id) =>
        $"<primitive id='{id}' class='ocf' provider='pacemaker' type='Stateful'>{Meta(id)}</primitive>";

    private static string Meta(string id) => $"<meta_attributes id='{id}-m'><nvpair id='{id}-r' name='target-role' "
        + $"value='Stopped'/><nvpair id='{id}-i' name='is-managed' value='false'/></meta_attributes>";

    private static List<string> Facts(string cib) => [.. XElement.Parse(cib).Descendants().Select(static e =>
        e.Name.LocalName switch
        {
            "nvpair" => $"{e.Parent!.Parent!.Attribute("id")?.Value}.{e.Attribute("name")!.Value}="
                + e.Attribute("value")!.Value,
            "rsc_location" => string.Join(',', e.Attributes().Select(static a => a.Value).Order()),
            "primitive" or "group" or "clone" or "tag" or "obj_ref" => $"{e.Parent!.Name}/{e.Attribute("id")!.Value}",
            _ => "",
        }).Order()];

    private static string Ours(string[] words)
    {
        using var shell = new OfflineShell(Cib);
        _ = words[0] == "crm" ? shell.Crm(words[1..]).Status : Tools.ToolTable.Create(shell.Services)[words[0]](
            words[1..], TextReader.Null, TextWriter.Null, TextWriter.Null);
        return shell.CibText;
    }

    private static string Theirs(string[] words)
    {
        string root = SharedData.NewestOriginals!, inside = $"/tmp/buoy-{Guid.NewGuid():N}.xml";
        File.WriteAllText(root + inside, Cib);
        using var tool = Process.Start(new ProcessStartInfo("chroot", [root, .. words])
        {
            RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["CIB_file"] = inside },
        })!;
        tool.StandardInput.Close();
        tool.WaitForExit();
        string cib = File.ReadAllText(root + inside);
        File.Delete(root + inside);
        return cib;
    }
}
