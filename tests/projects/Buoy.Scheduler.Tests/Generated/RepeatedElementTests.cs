using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Scheduler.Output;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>Of an element that may repeat, each one counts. BUOY_SEEDS=FIRST+COUNT tries other seeds.</summary>
public sealed class RepeatedElementTests
{
    private const int SuiteCount = 100;

    private static List<uint> Seeds
    {
        get
        {
            string[] given = (Environment.GetEnvironmentVariable("BUOY_SEEDS") ?? $"0+{SuiteCount}").Split('+');
            return [.. Enumerable.Range(int.Parse(given[0]), int.Parse(given[1])).Select(static seed => (uint)seed)];
        }
    }

    [Fact]
    [Long(Tier.Compare)]
    public void Compute_RepeatedElements_PlansAsPacemakerDoes()
    {
        Assert.SkipUnless(OriginalSimulator.IsNewest, "2.1 takes the sets of operations and of the status in reverse");
        List<string> problems = [];
        var answers = OriginalSimulator.Ask([.. Seeds.Select(WithoutReferences)]);
        foreach (var (seed, answer) in Seeds.Zip(answers))
        {
            Assert.False(answer.IsFault, $"seed {seed}: {answer.Report}");
            string[] theirs = Facts(answer.Graph), ours = Facts(GraphOf(WithoutReferences(seed)));
            if (!theirs.SequenceEqual(ours))
            {
                var lines = theirs.Except(ours).Select(static l => $"- {l}").Take(3)
                    .Concat(ours.Except(theirs).Select(static l => $"+ {l}").Take(3));
                problems.Add($"seed {seed}\n{string.Join('\n', lines)}");
            }
        }

        Assert.True(problems.Count == 0, $"{problems.Count} differ\n{string.Join('\n', problems)}");
    }

    [Fact]
    public void Location_WithSeveralRules_CountsAsOneForEachRule()
    {
        foreach (uint seed in Seeds)
        {
            XElement split = RepeatingCib.Of(seed);
            foreach (var location in split.Descendants("rsc_location").Where(l => l.Elements("rule").Any()).ToList())
            {
                location.ReplaceWith(location.Elements("rule").Select(rule =>
                    new XElement("rsc_location", location.Attributes(), location.Elements("resource_set"), rule)));
            }

            Assert.Equal(Report(split).Scores, Report(RepeatingCib.Of(seed)).Scores);
        }
    }

    /// <summary>The status and the floating IPs read the CIB without the scheduler, and must find the same.</summary>
    [Fact]
    public void Resources_WithSeveralSets_HaveTheParametersThatTheirAgentsGet()
    {
        int compared = 0;
        foreach (uint seed in Seeds)
        {
            XElement cib = RepeatingCib.Of(seed, withRules: false);
            var resources = new CibResources(cib);
            foreach (var action in XElement.Parse(GraphOf(cib)).Descendants("action_set").Elements("rsc_op"))
            {
                var primitive = resources.Find(action.Element("primitive")!.Id!.Split(':')[0])!;
                Assert.Equal((string?)action.Element("attributes")!.Attribute("fake"), primitive.Value("fake"));
                compared++;
            }
        }

        Assert.True(compared > Seeds.Count);
    }

    [Theory]
    [InlineData("lt", "lt", false)]
    [InlineData("lt", "gt", true)]
    public void Constraint_WithALifetime_CountsWhileOneOfItsRulesHolds(string first, string second, bool counts)
    {
        XElement with = RepeatingCib.Of(0), without = RepeatingCib.Of(0);
        var constraints = with.Descendants("constraints").Elements().Where(static e => e.Name != "rsc_ticket");
        constraints.ToList().ForEach(e => e.Add(new XElement("lifetime", Rule(first), Rule(second))));
        string always = GraphOf(without) + Report(without).Scores;
        without.Descendants("constraints").Elements().Where(static e => e.Name != "rsc_ticket").Remove();
        string never = GraphOf(without) + Report(without).Scores;
        Assert.NotEqual(always, never);
        Assert.Equal(counts ? always : never, GraphOf(with) + Report(with).Scores);

        static XElement Rule(string operation) => XElement.Parse(
            $"<rule><date_expression operation='{operation}' start='2001-01-01' end='2001-01-01'/></rule>");
    }

    /// <summary>Pacemaker 3.0.3 does not apply a set that is given by reference.</summary>
    private static XElement WithoutReferences(uint seed)
    {
        XElement cib = RepeatingCib.Of(seed);
        cib.Descendants().Where(static e => e.IdRef is not null).Remove();
        return cib;
    }

    private static SimulateReport Report(XElement cib) => SimulateReport.Create(cib, WideCib.Now, PosixRegex.Match);

    private static string GraphOf(XElement cib) => GraphXml.Write(Report(cib).Transition);

    /// <summary>The actions with their nodes, their order, and what each agent is called with.</summary>
    private static string[] Facts(string text)
    {
        var graph = XElement.Parse(text);
        var (actions, edges) = SchedulerCase.Graph(graph);
        var calls = from action in graph.Descendants("action_set").Elements("rsc_op")
                    from name in (string[])["fake", "state", "depth", "CRM_meta_timeout"]
                    select $"{action.Attribute("operation_key")?.Value} {action.Attribute("on_node")?.Value} "
                        + $"{name}={action.Element("attributes")!.Attribute(name)?.Value}";
        return [.. actions.Concat(edges).Concat(calls).Order(StringComparer.Ordinal)];
    }
}
