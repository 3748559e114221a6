using Buoy.Cib.Schema;

namespace Buoy.Cib.Tests;

/// <summary>What the schema refuses, and in which words.</summary>
public sealed class SchemaTests
{
    private const string Start =
        """
        <cib validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0"><configuration>
        <crm_config/><nodes><node id="1" uname="n1"/></nodes>
        <resources><primitive id="a" class="ocf" provider="heartbeat" type="Dummy"/>MORE-PLACE</resources>
        <constraints>RULES-PLACE</constraints></configuration><status/></cib>
        """;

    [Theory]
    [InlineData("<primitive id=\"b\" class=\"lsb\" type=\"x\"/>", "")]
    [InlineData("<primitive id=\"b\" class=\"lsb\"/>", "line 3: primitive b: attribute type is missing")]
    [InlineData("<primitive id=\"b\" class=\"foo\" type=\"x\"/>",
        "line 3: primitive b: class is 'foo', expected one of lsb")]
    [InlineData("<primitive id=\"b\" class=\"ocf\" provider=\"p\" type=\"x\" color=\"red\"/>",
        "line 3: primitive b: attribute color is not allowed here")]
    [InlineData("<group id=\"g\"/>", "line 3: group g: element primitive is missing inside")]
    [InlineData("<clone id=\"c\"><primitive id=\"b\" class=\"lsb\" type=\"x\"/><primitive id=\"d\" class=\"lsb\" "
        + "type=\"x\"/>"
        + "</clone>", "line 3: clone c: 2 elements primitive or group inside, expected one")]
    [InlineData("<primitive id=\"a\" class=\"lsb\" type=\"x\"/>",
        "line 3: primitive a: the id is that of a primitive too")]
    [InlineData("<primitive id=\"b\" class=\"lsb\" type=\"x\"><operations><op id=\"o\" name=\"start\" interval=\"0\" "
        + "on-fail=\"cry\"/></operations></primitive>", "line 3: op o: on-fail is 'cry', expected one of ignore, ")]
    [InlineData("<thing/>", "line 3: resources: element thing is not allowed inside")]
    public void Validate_OfAResource_NamesElementIdRuleAndLine(string xml, string expected)
    {
        IReadOnlyList<string> found = CibDocument.Parse(Start.Replace("MORE-PLACE", xml).Replace("RULES-PLACE",
            "")).Validate();
        Assert.True(expected.Length == 0 ? found.Count == 0 : found[0].StartsWith(expected, StringComparison.Ordinal),
            string.Join('\n', found));
    }

    [Theory]
    [InlineData("<rsc_location id=\"l\" rsc=\"a\" node=\"n1\" score=\"5\"/>", true)]
    [InlineData("<rsc_location id=\"l\" rsc=\"a\" node=\"n1\"/>", false)]
    [InlineData("<rsc_order id=\"o\" first=\"a\" then=\"a\" score=\"5\" kind=\"Mandatory\"/>", false)]
    [InlineData("<rsc_colocation id=\"o\"><resource_set id=\"s\"><resource_ref "
        + "id=\"a\"/></resource_set></rsc_colocation>",
        true)]
    [InlineData("<rsc_colocation id=\"o\"/>", false)]
    public void Validate_OfAConstraint_KnowsItsForms(string xml, bool valid) => Assert.Equal(
        valid, CibDocument.Parse(Start.Replace("MORE-PLACE", "").Replace("RULES-PLACE", xml)).Validate().Count == 0);

    [Fact]
    public void Validate_OfAnOptionThatMoved_TellsWhereTo() => Assert.Equal(
        ["line 1: nvpair p: option default-action-timeout is timeout in op_defaults now"],
        CibDocument.Parse(Start.ReplaceLineEndings("").Replace("MORE-PLACE", "").Replace("RULES-PLACE", "").Replace(
            "<crm_config/>", "<crm_config><cluster_property_set id=\"s\"><nvpair id=\"p\" "
            + "name=\"default-action-timeout\" value=\"20\"/></cluster_property_set></crm_config>")).Validate());

    [Fact]
    public void Upgrade_OfAnOldCib_SaysTheSameInNewWords()
    {
        CibDocument cib = CibDocument.Parse(Start.Replace("MORE-PLACE", "").Replace("RULES-PLACE", "").Replace("3.9",
            "1.2").Replace(
            "<crm_config/>", "<crm_config><cluster_property_set id=\"s\"><nvpair id=\"p\" "
            + "name=\"default-action-timeout\" value=\"20\"/><nvpair id=\"q\" name=\"stonith_enabled\" value=\"no\"/>"
            + "</cluster_property_set></crm_config><acls><acl_role id=\"r\"><read id=\"r1\" ref=\"a\"/></acl_role>"
            + "<acl_user id=\"joe\"><role_ref id=\"r\"/></acl_user></acls>"));
        Assert.True(cib.Upgrade());
        Assert.Equal("no", cib.Property("stonith-enabled"));
        Assert.Equal("timeout", (string?)cib.Select("//op_defaults//nvpair[@id='p']").Single().Attribute("name"));
        Assert.Single(cib.Select("//acl_role/acl_permission[@kind='read'][@reference='a']"));
        Assert.Single(cib.Select("//acl_target[@id='joe']/role[@id='r']"));
        Assert.Empty(cib.Validate());
        Assert.False(cib.Upgrade());
    }

    [Fact]
    public void Validate_OfALargeCib_TellsTheOneFault()
    {
        // 10 MB: one owner of the cluster's state must not wait for it.
        string many = string.Concat(Enumerable.Range(0, 30_000).Select(i => $"<primitive id=\"p{i}\" class=\"ocf\" "
            + $"provider=\"heartbeat\" type=\"Dummy\"><instance_attributes id=\"i{i}\"><nvpair id=\"n{i}\" "
            + $"name=\"state\" "
            + $"value=\"/run/{i}\"/></instance_attributes><operations><op id=\"o{i}\" name=\"monitor\" "
            + $"interval=\"10s\"/>"
            + "</operations></primitive>"));
        CibDocument cib = CibDocument.Parse(Start.Replace("MORE-PLACE", many).Replace("RULES-PLACE",
            "<rsc_location id=\"l\" rsc=\"ghost\" node=\"n1\" score=\"5\"/>"));
        CibProblem p = Assert.Single(cib.Problems());
        Assert.Equal("rsc names 'ghost', which does not exist", p.Rule);
    }
}
