using System.Xml.Linq;
using Buoy.Cib.Access;

namespace Buoy.Cib.Tests;

/// <summary>Who may see and change what.</summary>
public sealed class AccessTests
{
    private static CibDocument Start(string permissions, string enabled = "true") => CibDocument.Parse(
        $"""
        <cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
        <crm_config><cluster_property_set id="s"><nvpair id="s-e" name="enable-acl" value="{enabled}"/></cluster_property_set></crm_config>
        <nodes/><resources><primitive id="a" class="lsb" type="x"><meta_attributes id="am">
        <nvpair id="amt" name="target-role" value="Started"/></meta_attributes></primitive>
        <primitive id="b" class="lsb" type="x"/></resources><constraints/>
        <acls><acl_role id="r">{permissions}</acl_role><acl_target id="joe"><role id="r"/></acl_target>
        <acl_group id="ops"><role id="r"/></acl_group></acls></configuration><status/></cib>
        """);

    private const string Operator = "<acl_permission id=\"1\" kind=\"read\" xpath=\"/cib\"/>"
        + "<acl_permission id=\"2\" kind=\"write\" xpath=\"//nvpair[@name='target-role']\"/>"
        + "<acl_permission id=\"3\" kind=\"deny\" reference=\"b\"/>";

    [Theory]
    [InlineData("root", "true")]
    [InlineData("hacluster", "true")]
    [InlineData("joe", "false")]
    public void Of_ThoseToWhomNoRuleApplies_IsNull(string user, string enabled) =>
        Assert.Null(CibAccess.Of(Start(Operator, enabled).Root, user));

    [Fact]
    public void Readable_LeavesOutWhatIsDenied()
    {
        CibDocument cib = Start(Operator);
        CibDocument seen = CibDocument.Over(CibAccess.Of(cib.Root, "joe")!.Readable(cib.Root)!);
        Assert.Equal(["a"], seen.Section("resources")!.Elements().Select(e => (string)e.Attribute("id")!));
        Assert.Null(CibAccess.Of(cib.Root, "eve")!.Readable(cib.Root));
        Assert.NotNull(CibAccess.Of(cib.Root, "eve", ["ops"])!.Readable(cib.Root));
    }

    [Theory]
    [InlineData("//nvpair[@id='amt']", "<nvpair id=\"amt\" name=\"target-role\" value=\"Stopped\"/>", null)]
    [InlineData("//primitive[@id='a']", "<primitive id=\"a\" description=\"mine\"/>",
        "permission to change primitive a denied")]
    public void Refusal_OfAChange_NamesWhatMayNotBeTouched(string xpath, string xml, string? expected)
    {
        CibDocument cib = Start(Operator), after = cib.Clone();
        after.Apply([new CibOperation(CibOperationKind.Modify, XPath: xpath, Xml: xml)]);
        Assert.Equal(expected, CibAccess.Of(cib.Root, "joe")!.Refusal(cib.Root, after.Root));
    }

    [Fact]
    public void Refusal_OfCreatingAndDeleting_NeedsTheRightToWriteThere()
    {
        CibDocument cib = Start(Operator), more = cib.Clone(), less = cib.Clone();
        CibAccess joe = CibAccess.Of(cib.Root, "joe")!;
        more.Edit(root => root.Descendants("resources").Single().Add(XElement.Parse("<group id=\"g\"/>")));
        less.Edit(root => root.Descendants("primitive").First().Remove());
        Assert.Equal("permission to create group g denied", joe.Refusal(cib.Root, more.Root));
        Assert.Equal("permission to delete primitive a denied", joe.Refusal(cib.Root, less.Root));
        Assert.Null(joe.Refusal(cib.Root, cib.Root));
    }
}
