using System.Globalization;
using System.Xml.Linq;
using Buoy.Cib.Joining;

namespace Buoy.Cib.Tests;

/// <summary>Two writers of one CIB: what both may change, and what is a conflict.</summary>
public sealed class JoinTests
{
    private const string Read =
        """
        <cib epoch="4" num_updates="1" admin_epoch="0" crm_feature_set="3.16.1" validate-with="pacemaker-3.9">
          <configuration>
            <crm_config><cluster_property_set id="s"><nvpair id="s-a" name="a" value="1"/></cluster_property_set></crm_config>
            <nodes><node id="1" uname="n1"/></nodes>
            <resources>
              <primitive id="p" class="ocf" type="x"><instance_attributes id="pi"><nvpair id="pi-a" name="a" value="1"/></instance_attributes></primitive>
              <primitive id="q" class="ocf" type="x"/>
              <group id="g"><primitive id="m" class="ocf" type="x"/><primitive id="n" class="ocf" type="x"/></group>
            </resources>
            <constraints/>
          </configuration>
          <status/>
        </cib>
        """;

    private const string P = "<primitive id=\"p\" class=\"ocf\" type=\"x\"><instance_attributes id=\"pi\"><nvpair "
        + "id=\"pi-a\" name=\"a\" value=\"1\"/></instance_attributes></primitive>",
        Q = "<primitive id=\"q\" class=\"ocf\" type=\"x\"/>", M = "<primitive id=\"m\" class=\"ocf\" type=\"x\"/>",
        N = "<primitive id=\"n\" class=\"ocf\" type=\"x\"/>";

    /// <summary>What a writer makes of a text: what it was and what he wrote, with => between.</summary>
    public static TheoryData<string, string, string> Changes { get; } = new()
    {
        // Different options, options and objects, objects of one section.
        { "<nvpair id=\"s-a\" => <nvpair id=\"s-b\" name=\"b\" value=\"2\"/><nvpair id=\"s-a\"",
            "name=\"a\" value=\"1\"/></cluster => name=\"a\" value=\"3\"/></cluster", "" },
        { "</cluster => <nvpair id=\"s-b\" name=\"b\" value=\"2\"/></cluster",
            "</cluster => <nvpair id=\"s-c\" name=\"c\" value=\"2\"/></cluster", "" },
        { "</resources> => <primitive id=\"new1\" class=\"ocf\" type=\"x\"/></resources>",
            "</resources> => <primitive id=\"new2\" class=\"ocf\" type=\"x\"/></resources>", "" },
        { $"{Q} => ", $"{M} => ", "" },

        // Different parts of one object.
        { "</instance_attributes> => <nvpair id=\"pi-b\" name=\"b\" value=\"1\"/></instance_attributes>",
            "</instance_attributes> => </instance_attributes><meta_attributes id=\"pm\"/>", "" },
        { $"{N} => {N}{Q}||{Q}\n => \n", $"{N} => {N}<primitive id=\"new\" class=\"ocf\" type=\"x\"/>", "" },

        // One moves a resource, the other changes it.
        { $"{P} => ||</resources> => <clone id=\"c\">{P}</clone></resources>",
            "value=\"1\"/></instance => value=\"7\"/></instance", "" },

        // The same change twice is no conflict.
        { "value=\"1\"/></instance => value=\"7\"/></instance", "value=\"1\"/></instance => value=\"7\"/></instance",
            "" },
        { $"{Q} => ", $"{Q} => ", "" },
        { "</resources> => <primitive id=\"new\" class=\"ocf\" type=\"x\"/></resources>",
            "</resources> => <primitive id=\"new\" class=\"ocf\" type=\"x\"/></resources>", "" },

        // The same thing changed in two ways.
        { "value=\"1\"/></cluster => value=\"2\"/></cluster", "value=\"1\"/></cluster => value=\"3\"/></cluster",
            "s a" },
        { "value=\"1\"/></instance => value=\"2\"/></instance", "value=\"1\"/></instance => value=\"3\"/></instance",
            "p a" },
        { $"{P} => ", "value=\"1\"/></instance => value=\"3\"/></instance", "p " },
        { "value=\"1\"/></instance => value=\"3\"/></instance", $"{P} => ", "p " },
        { "</resources> => <primitive id=\"new\" class=\"ocf\" type=\"x\"/></resources>",
            "</resources> => <primitive id=\"new\" class=\"ocf\" type=\"y\"/></resources>", "new " },
        { $"{Q} => ||{N} => {N}{Q}", $"{Q} => ", "q " },
        { $"{Q} => ||{N} => {N}{Q}", $"{Q} => ||</resources> => <clone id=\"c\">{Q}</clone></resources>", "q " },
        { $"{M}{N} => {N}{M}", $"{M}{N} => {N}<primitive id=\"new\" class=\"ocf\" type=\"x\"/>{M}", "" },
        { "uname=\"n1\" => uname=\"n2\"", "uname=\"n1\" => uname=\"n3\"", "n2 uname" },
    };

    [Theory]
    [MemberData(nameof(Changes))]
    public void TwoWriters_AreJoined_UnlessBothChangeTheSame(string mine, string theirs, string conflict)
    {
        CibDocument read = CibDocument.Parse(Read), my = Changed(mine), their = Changed(theirs);
        (CibDocument joined, IReadOnlyList<CibConflict> conflicts) = CibThreeWayMerge.Of(read, my, their);
        Assert.Equal(conflict, string.Join(", ", conflicts.Select(c => $"{c.Id} {c.Option}")));
        if (conflict.Length > 0)
        {
            return;
        }

        // Whoever comes first: the other one's operations make the same of his CIB.
        Assert.Equal(Sorted(joined), Sorted(CibThreeWayMerge.Of(read, their, my).Joined));
        CibDocument applied = their.Clone();
        applied.Apply(CibChanges.Between(their, joined).Operations);
        Assert.Equal(CibText.Compact(joined.Root), CibText.Compact(applied.Root));
        Assert.Equal(my.Root.Descendants("nvpair").Count(p => (string?)p.Attribute("value") != "1"),
            my.Root.Descendants("nvpair").Count(p => (string?)p.Attribute("value") != "1" && applied.Root
                .Descendants("nvpair").Any(a => CibText.Compact(a) == CibText.Compact(p))));
    }

    [Theory]
    [MemberData(nameof(Changes))]
    public void Operations_OnTheCibThatWasRead_GiveTheChangedOne(string mine, string theirs, string conflict)
    {
        Assert.NotNull(conflict);
        foreach (CibDocument wanted in (CibDocument[])[Changed(mine), Changed(theirs)])
        {
            CibDocument cib = CibDocument.Parse(Read);
            cib.Apply(CibChanges.Between(cib, wanted).Operations);
            Assert.Equal(CibText.Compact(wanted.Root), CibText.Compact(cib.Root));
        }
    }

    [Theory]
    [InlineData("</resources>", "<primitive id=\"new\" class=\"ocf\" type=\"x\"/></resources>", false)]
    [InlineData("type=\"x\"/><primitive id=\"n\"", "type=\"it&apos;s &quot;x&quot;\"/><primitive id=\"n\"", true)]
    [InlineData("<primitive id=\"q\" class=\"ocf\" type=\"x\"/>", "", true)]
    public void Operations_NameTheStateTheyExpect(string old, string now, bool fails)
    {
        CibDocument read = CibDocument.Parse(Read);
        CibDocument other = CibDocument.Parse(Read.Replace("type=\"x\"", "type=\"z\""));
        CibChanges changes = CibChanges.Between(read, CibDocument.Parse(Read.Replace(old, now)));
        Assert.NotEmpty(changes.Operations);
        Assert.False(changes.NeedsVersion);
        Exception? e = Record.Exception(() => other.Apply(changes.Operations));
        Assert.Equal(fails ? 105 : null, (e as CibException)?.Status);
    }

    [Fact]
    public void ThousandsOfChangedObjects_AreOneOperationEach()
    {
        string resources = string.Concat(Enumerable.Range(0, 3000).Select(i => string.Create(
            CultureInfo.InvariantCulture, $"<primitive id=\"r{i}\" class=\"ocf\" type=\"x\"/>")));
        CibDocument read = CibDocument.Parse(Read.Replace("<resources>", "<resources>" + resources));
        CibDocument wanted = read.Clone();
        wanted.Edit(root => root.Descendants("primitive").ToList().ForEach(p => p.SetAttributeValue("type", "y")));
        CibChanges changes = CibChanges.Between(read, wanted);
        Assert.Equal(3003, changes.Operations.Count);
        read.Apply(changes.Operations);
        Assert.Equal(CibText.Compact(wanted.Root), CibText.Compact(read.Root));
    }

    private static string Sorted(CibDocument cib)
    {
        var root = new XElement(cib.Root);
        foreach (XElement e in root.DescendantsAndSelf().ToList())
        {
            e.ReplaceNodes(e.Elements().OrderBy(c => CibText.Compact(c), StringComparer.Ordinal).ToList());
        }

        return CibText.Compact(root);
    }

    private static CibDocument Changed(string change)
    {
        string text = Read;
        foreach (string[] c in change.Split("||").Select(c => c.Split(" => ")))
        {
            Assert.Contains(c[0], text);
            text = text.Replace(c[0], c[1]);
        }

        return CibDocument.Parse(text);
    }
}
