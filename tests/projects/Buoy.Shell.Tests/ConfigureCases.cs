namespace Buoy.Shell.Tests;

/// <summary>
/// What the real crmsh made of 105 inputs. A case listed in passing.txt must pass, one that passes must be listed;
/// BUOY_REWRITE=1 writes the list anew.
/// </summary>
public sealed class ConfigureCases
{
    private static readonly string List = Path.Combine(SharedData.Repository, "tests/projects/Buoy.Shell.Tests",
        "passing.txt");

    public static TheoryData<string> Names()
    {
        var names = new TheoryData<string>();
        string? folder = SharedData.Folder is { } f ? Path.Combine(f, "crm-configure-cases") : null;
        if (folder is null || !Directory.Exists(folder))
        {
            names.Add("");
            return names;
        }

        foreach (string line in File.ReadLines(Path.Combine(folder, "cases.tsv")).Skip(1))
        {
            names.Add(line.Split('\t')[0]);
        }

        return names;
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void Configure_OfCase_MakesWhatCrmshMade(string name)
    {
        string folder = SharedData.Require("crm-configure-cases");
        SharedData.Require("/usr/lib/ocf/resource.d/heartbeat/Dummy");
        List<string> problems = Problems(folder, name);
        bool listed = File.Exists(List) && File.ReadLines(List).Contains(name);
        if (Environment.GetEnvironmentVariable("BUOY_REWRITE") == "1")
        {
            Rewrite(name, problems.Count == 0);
            return;
        }

        if (listed)
        {
            Assert.True(problems.Count == 0, string.Join("\n", problems));
        }
        else
        {
            Assert.True(problems.Count > 0, $"{name} passes: add it to passing.txt (BUOY_REWRITE=1 does)");
        }
    }

    private static void Rewrite(string name, bool passes)
    {
        lock (List)
        {
            var names = File.Exists(List) ? File.ReadLines(List).ToHashSet() : [];
            _ = passes ? names.Add(name) : names.Remove(name);
            File.WriteAllLines(List, names.Order(StringComparer.Ordinal));
            if (!passes)
            {
                string folder = SharedData.Require("crm-configure-cases");
                Console.WriteLine($"{name}: {string.Join("\n   ", Problems(folder, name))}");
            }
        }
    }

    private static List<string> Problems(string folder, string name)
    {
        string stem = Path.Combine(folder, name);
        string[] row = File.ReadLines(Path.Combine(folder, "cases.tsv")).Select(l => l.Split('\t')).First(r =>
            r[0] == name);
        using var shell = new OfflineShell(File.ReadAllText(Path.Combine(folder, "base.xml")));
        string[] options = row[2].Length > 0 ? [row[2]] : [];
        (int rc, string output, string error) = shell.Crm([.. options, "configure"], File.ReadAllText(stem + ".crm"));
        return new CrmResult(int.Parse(row[3]), Optional(stem + ".err") + Optional(stem + ".out"),
            File.ReadAllText(stem + ".xml"), File.ReadAllText(stem + ".show")).Differences(new CrmResult(rc,
            error + output, shell.CibText, shell.Crm(["configure", "show"], "").Output));
    }

    private static string Optional(string path) => File.Exists(path) ? File.ReadAllText(path) : "";
}
