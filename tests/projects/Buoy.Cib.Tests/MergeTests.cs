using System.Xml.Linq;
using Buoy.Cib.Merging;

namespace Buoy.Cib.Tests;

public sealed class MergeTests
{
    private static readonly string s_start = $"""
        <cib validate-with="pacemaker-3.9" epoch="5" num_updates="0" admin_epoch="0"><configuration><crm_config/>
          <nodes><node id="1" uname="n1"/></nodes>
          <resources>{Primitive("a")}<group id="g"><!--why-->{Primitive("b")}{Primitive("c")}</group></resources>
          <constraints/>
        </configuration><status/></cib>
        """;

    private long _now;

    /// <summary>The second side's changes are the later ones.</summary>
    [Theory]
    [InlineData("add d", "add e", "a g[b c] d e", "")]
    [InlineData("set a x 1", "set a y 2", "a(x=1 y=2) g[b c]", "")]
    [InlineData("set a x 1", "set a x 1", "a(x=1) g[b c]", "")]
    [InlineData("set a x 1", "set a x 2; add d", "a(x=2) g[b c] d", "primitive a (x)")]
    [InlineData("set a x 1", "set a x 2; delete a-x", "a g[b c]", "primitive a (x)")]
    [InlineData("delete a", "add d", "g[b c] d", "")]
    [InlineData("delete a", "delete a", "g[b c]", "")]
    [InlineData("delete a", "set a x 1", "a(x=1) g[b c]", "primitive a")]
    [InlineData("set a x 1", "delete a", "g[b c]", "primitive a (x)")]
    [InlineData("add d; set d x 1", "add d; set d y 2", "a g[b c] d(y=2)", "primitive d (x)")]
    [InlineData("into a g", "set a x 1", "g[b c a(x=1)]", "")]
    [InlineData("set b x 1", "into b g", "a g[c b(x=1)]", "")]
    [InlineData("delete a-set", "set a x 1", "a(x=1) g[b c]", "")]
    [InlineData("delete a", "add d; place a; add e", "g[b c] d e", "rsc_location on-a")]
    [InlineData("place a", "delete a; add d", "a g[b c] d", "primitive a")]
    [InlineData("delete b", "delete c", "a g[c]", "primitive c")]
    public void ChangesOfTwoSides_AreMergedOrReported(string first, string second, string result, string conflicts)
    {
        CibHistory a = Do(Start(), first), b = Do(Start(), second), merged = Merge(a, b);
        Assert.Equal((result, conflicts), Show(merged));
        Assert.Single(Cib(merged).DescendantNodes().OfType<XComment>());

        // A third node has either side's copy, or the one from before.
        foreach (var third in (CibHistory[])[a, b, Start()])
        {
            Assert.Equal(merged.Digest, Merge(merged, third).Digest);
            Assert.Equal(merged.Digest, Merge(third, merged).Digest);
            var later = Do(third, "add z");
            var both = Do(Merge(later, merged), "delete z");
            Assert.Equal((result, conflicts), Show(both));
        }
    }

    [Fact]
    public void ChangeWithQuorum_BeatsALaterOneWithout() => Assert.Equal(("a(x=1) g[b c]", "primitive a (x)"),
        Show(Merge(Do(Start(), "set a x 1"), Do(Start(), "set a x 2", ChangeRank.WithoutQuorum))));

    [Fact]
    public void DismissedConflict_DoesNotReturnWithANodeThatWasAway()
    {
        var merged = Merge(Do(Start(), "set a x 1"), Do(Start(), "set a x 2"));
        var lost = Assert.Single(merged.Conflicts);
        Assert.Contains("value=\"1\"", lost.Xml);
        var dismissed = merged.Dismiss([lost.Id]);
        Assert.Empty(Merge(merged, dismissed).Conflicts);
        Assert.Empty(Merge(dismissed, merged).Conflicts);
    }

    [Fact]
    public void NodeAwayForMoreChangesThanAreRemembered_BringsNothingOldBack()
    {
        var away = Do(Start(), "add d; set a x old");
        var here = Do(away, "delete d; " + string.Join("; ", Enumerable.Range(0, 4200).Select(n => $"set a x {n}")));
        Assert.InRange(here.ToXml().ToString().Length, 0, 80_000);
        Assert.Equal("a(x=4199) g[b c]", Show(Merge(away, here)).Resources);
    }

    /// <summary>A value is lost if no operator overwrote or deleted it, and it is nowhere.</summary>
    [Fact]
    public void AnyChangesAndMeetingsOfFourNodes_LoseNoValue()
    {
        for (int seed = 0; seed < 100; seed++)
        {
            var chance = new Random(seed);
            CibHistory[] nodes = [Start(), Start(), Start(), Start()];
            HashSet<string> values = [];
            for (int step = 0; step < 40; step++)
            {
                var (i, j, id) = (chance.Next(4), chance.Next(4), $"{"abcde"[chance.Next(5)]}");
                if (chance.Next(3) == 0)
                {
                    nodes[i] = nodes[j] = Merge(nodes[i], nodes[j]);
                    Assert.Equal(0, Problems(Cib(nodes[i])));
                    continue;
                }

                var next = Do(nodes[i], Find(Cib(nodes[i]), id) is null ? $"add {id}" : chance.Next(8) switch
                {
                    0 or 1 => $"delete {id}",
                    2 => $"into {id} g",
                    3 => $"place {id}",
                    var n => $"set {id} x{n % 2} <{step}>",
                }, (ChangeRank)chance.Next(1, 3));
                if (Problems(Cib(next)) == 0)
                {
                    values.ExceptWith(Values(Cib(nodes[i])).Except(Values(Cib(next))));
                    values.UnionWith(Values(Cib(next)).Except(Values(Cib(nodes[i]))));
                    nodes[i] = next;
                }
            }

            var all = nodes.Aggregate(Merge);
            values.ExceptWith(all.Conflicts.Where(c => c.Xml != "").Select(c => XElement.Parse(c.Xml)).Append(Cib(all))
                .SelectMany(Values));
            Assert.True(values.Count == 0, $"seed {seed} loses {string.Join(' ', values)}");
        }

        static IEnumerable<string> Values(XElement e) => e.Descendants().Attributes("value").Select(a => a.Value);
    }

    /// <summary>Keys and hashes are stored, so their computation must not change.</summary>
    [Fact]
    public void StoredForm_IsFormat1() => Assert.Equal(
        "<change_history format='1' origin='60f54f33f9055fa' superseded=''><change hash='10a3020c8f1bb37a' rank='2' "
        + "at='1' node='n1' user='root' wrote='b897ab5ef0eed7df' /></change_history>",
        Do(Start(), "set a x 1").ToXml().ToString(SaveOptions.DisableFormatting).Replace('"', '\''));

    private static string Primitive(string id) => $"<primitive id='{id}' class='ocf' provider='p' type='t'>"
        + $"<instance_attributes id='{id}-set'/></primitive>";

    private static CibHistory Start() => CibHistory.TakeFrom(XElement.Parse(s_start));

    private static long Problems(XElement cib) => CibDocument.Over(cib).Problems().Count;

    /// <summary>By way of the stored form.</summary>
    private static CibHistory Merge(CibHistory first, CibHistory second)
    {
        var merged = CibMerge.Of(first, second, Problems);
        var cib = Cib(merged);
        cib.Element("status")!.Add(merged.ToXml());
        var read = CibHistory.TakeFrom(XElement.Parse(cib.ToString()));
        Assert.Equal(merged.Digest, read.Digest);
        return read;
    }

    private static XElement Cib(CibHistory history)
    {
        var cib = XElement.Parse(s_start);
        history.CopyTo(cib);
        return cib;
    }

    private static XElement? Find(XElement cib, string id) =>
        cib.Descendants().FirstOrDefault(e => (string?)e.Attribute("id") == id);

    private static (string Resources, string Conflicts) Show(CibHistory history)
    {
        return (Members(Cib(history).Descendants("resources").Single()),
            string.Join("; ", history.Conflicts.Select(c => c.Subject)));

        static string Members(XElement parent) => string.Join(' ', parent.Elements().Select(e =>
            e.Attribute("id")!.Value + (e.Name == "group" ? $"[{Members(e)}]" : $"({Pairs(e)})".Replace("()", ""))));

        static string Pairs(XElement e) => string.Join(' ', e.Descendants("nvpair")
            .Select(p => $"{p.Attribute("name")!.Value}={p.Attribute("value")!.Value}").Order());
    }

    private CibHistory Do(CibHistory history, string changes, ChangeRank rank = ChangeRank.WithQuorum)
    {
        var cib = Cib(history);
        foreach (string[] words in changes.Split("; ").Select(c => c.Split(' ')))
        {
            var (id, element) = (words[1], Find(cib, words[1]));
            switch (words[0])
            {
                case "add":
                    cib.Descendants("resources").Single().Add(XElement.Parse(Primitive(id)));
                    break;
                case "set":
                    Find(cib, $"{id}-{words[2]}")?.Remove();
                    element!.Elements().First().Add(new XElement("nvpair", new XAttribute("id", $"{id}-{words[2]}"),
                        new XAttribute("name", words[2]), new XAttribute("value", words[3])));
                    break;
                case "place":
                    cib.Descendants("constraints").Single()
                        .Add(XElement.Parse($"<rsc_location id='on-{id}' rsc='{id}' node='n1' score='1'/>"));
                    break;
                case "into":
                    element!.Remove();
                    Find(cib, words[2])!.Add(element);
                    break;
                default:
                    element!.Remove();
                    break;
            }

            history = history.After(new CibChange(rank, ++_now, "n1", "root"), cib);
        }

        return history;
    }
}
