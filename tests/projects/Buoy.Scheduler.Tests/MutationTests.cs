using System.Xml.Linq;
using Buoy.Scheduler.Output;
using Buoy.Tests;

namespace Buoy.Scheduler.Tests;

/// <summary>
/// The cases with something broken in each: elements left out or doubled, values swapped, emptied or absurd. Whatever a
/// CIB says, the scheduler answers. BUOY_MUTATIONS=number tries that many per case instead of one, BUOY_DIFF=folder
/// takes each CIB that breaks it.
/// </summary>
public sealed class MutationTests
{
    private static readonly string[] _absurd =
        ["", "0", "-1", "INFINITY", "-INFINITY", "99999999999999999999", "true", "nonsense", "#default", " ", "1:2:3",
            "\u00e9\u4e2d", "Promoted"];

    /// <summary>Larger cases take long for what they add.</summary>
    private const int SizeLimit = 60_000;

    [Fact]
    public void Create_MutatedRules_AlwaysAnswers() => AnswersAll(Rules.RuleTests.Clusters());

    [Fact]
    public void Create_MutatedCases_AlwaysAnswers()
    {
        string folder = Path.Combine(SharedData.Require("scheduler-cases"), "xml");
        AnswersAll(Directory.GetFiles(folder, "*.xml").Order(StringComparer.Ordinal)
            .Where(f => Each > 1 || new FileInfo(f).Length <= SizeLimit)
            .Select(f => (Path.GetFileNameWithoutExtension(f), XElement.Load(f))));
    }

    private static int Each =>
        int.TryParse(Environment.GetEnvironmentVariable("BUOY_MUTATIONS"), out int n) ? n : 1;

    private static void AnswersAll(IEnumerable<(string Name, XElement Cib)> cases)
    {
        int each = Each;
        string? save = Environment.GetEnvironmentVariable("BUOY_DIFF");
        var broken = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach ((string name, XElement original) in cases)
        {
            for (int seed = 0; seed < each; seed++)
            {
                XElement cib = Mutate(original, new Random(name.Sum(c => c) * 1000 + seed));
                try
                {
                    SimulateReport.Create(new XElement(cib), SchedulerCase.DefaultNow, PosixRegex.Match).Dot();
                }
                catch (Exception e) when (e is not OutOfMemoryException)
                {
                    string where = e.StackTrace?.Split('\n').FirstOrDefault(l => l.Contains("Buoy.Scheduler.")) ?? "";
                    if (broken.TryAdd($"{e.GetType().Name}: {where.Trim()}", $"{name}, seed {seed}: {e.Message}")
                        && save is not null)
                    {
                        cib.Save(Path.Combine(save, $"{name}-{seed}.xml"));
                    }
                }
            }
        }

        Assert.True(broken.Count == 0, string.Join('\n', broken.Select(b => $"{b.Value}\n  {b.Key}")));
    }

    private static XElement Mutate(XElement original, Random random)
    {
        var cib = new XElement(original);
        for (int i = random.Next(1, 6); i > 0; i--)
        {
            XElement[] all = [.. cib.Descendants().Where(e => e.Parent != cib)];
            if (all.Length == 0)
            {
                break;
            }

            XElement e = all[random.Next(all.Length)];
            XAttribute[] attributes = [.. e.Attributes()];
            switch (random.Next(7))
            {
                case 0:
                    e.Remove();
                    break;
                case 1:
                    e.AddAfterSelf(new XElement(e));
                    break;
                case 2 when attributes.Length > 0:
                    attributes[random.Next(attributes.Length)].Remove();
                    break;
                case 3 when attributes.Length > 0:
                    attributes[random.Next(attributes.Length)].Value = _absurd[random.Next(_absurd.Length)];
                    break;
                case 4:
                    // Another element of the same name elsewhere: valid values in the wrong place.
                    XElement other = all[random.Next(all.Length)];
                    foreach (XAttribute a in other.Attributes()
                        .Where(a => e.Attribute(a.Name) is not null && random.Next(2) == 0))
                    {
                        e.SetAttributeValue(a.Name, a.Value);
                    }

                    break;
                case 5:
                    e.RemoveNodes();
                    break;
                default:
                    foreach (XElement state in cib.Descendants("node_state").Where(_ => random.Next(2) == 0).ToArray())
                    {
                        state.SetAttributeValue(
                            random.Next(2) == 0 ? "crmd" : "in_ccm", random.Next(2) == 0 ? "offline" : "false");
                    }

                    break;
            }
        }

        return cib;
    }
}
