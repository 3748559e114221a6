using System.Reflection;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// The balancer's folders are floors: the types of a folder use those of folders on the same floor and below. Read from
/// the compiled program, so neither a global using nor a qualified name goes by unseen. (Constants leave no trace
/// there.)
/// </summary>
public sealed partial class BalancerFloorTests
{
    private const string Root = "Buoy.Balancer";

    /// <summary>From the ground up.</summary>
    private static readonly string[][] Floors =
    [
        ["Language"],
        ["Links", "Trials"],
        ["Expressions.Samples", "Expressions.Patterns", "Expressions.Conditions"],
        ["StickTables", "Resolvers", "Mailers", "Health"],
        ["Logging", "Filters", "Filters.Caching"],
        ["Peers", "Rules"],
        ["Configuration", "State", "Acme", "Outbound"],
        ["Rules.Actions", "Rules.Fetches"],
        ["Loading", "Loading.CheckParsers", "Loading.RuleParsers", "Loading.TlsParsers"],
        ["Engine", "Engine.Balance", "Engine.Tls"],
        ["Control", "Control.Cli", "Control.Replication", "Stats", "Metrics"],
        ["Extensions", "Extensions.Bandwidth", "Extensions.FastCgi", "Extensions.Lua", "Extensions.Quic",
            "Extensions.Spoe"],
        ["Host", "Host.Master"],
    ];

    /// <summary>Small types whose file stands on the wrong floor. The list may only shrink.</summary>
    private static readonly string[] Misplaced =
    [
        "Engine.Balance.Hashes", "Engine.Clients.ConnectionError", "Engine.Clients.ConnectionErrors",
        "Engine.Servers.ProxyHeaderOptions", "Engine.Io.SocketAddressBytes", "Engine.Io.Sockets",
    ];

    [Fact]
    public void Folders_OfTheBalancer_UseOnlyWhatStandsBelow()
    {
        var listed = Floors.SelectMany((names, i) => names.Select(n => (Name: $"{Root}.{n}.", Floor: i))).ToList();
        var assembly = Assembly.Load(Root);
        var types = assembly.GetTypes()
            .Where(t => t.Namespace?.StartsWith(Root, StringComparison.Ordinal) == true).ToList();

        // A directory that is not listed has the floor of the nearest one around it.
        var floor = types.Select(t => t.Namespace!).Distinct().ToDictionary(n => n, n => listed
            .Where(x => $"{n}.".StartsWith(x.Name, StringComparison.Ordinal)).MaxBy(x => x.Name.Length).Floor);
        var excused = new HashSet<string>();
        var found = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var type in types)
        {
            foreach (var used in TypeUses.Of(type)
                .Where(u => u.Assembly == assembly && u.Namespace is { } n && floor.ContainsKey(n)))
            {
                if (floor[used.Namespace!] <= floor[type.Namespace!])
                {
                    continue;
                }

                if (Array.Find(Misplaced, m => m == Outer(type) || m == Outer(used)) is { } known)
                {
                    excused.Add(known);
                }
                else
                {
                    found.Add($"{Outer(type)} uses {Outer(used)}");
                }
            }
        }

        Assert.True(found.Count == 0, "these look up:\n" + string.Join('\n', found));
        Assert.True(excused.SetEquals(Misplaced), "no longer misplaced: " + string.Join(
            ", ", Misplaced.Except(excused)));
    }

    /// <summary>The engine's parts share one namespace, and so do the samples; their folders group them.</summary>
    [Fact]
    public void Namespaces_OfTheBalancer_AreItsFolders()
    {
        string src = Path.Combine(RoomTests.Root(), "src", Root);
        foreach (string file in Directory.EnumerateFiles(src, "*.cs", SearchOption.AllDirectories))
        {
            string folder = Path.GetRelativePath(src, Path.GetDirectoryName(file)!).Replace('/', '.');
            if (folder.Split('.')[0] is not ("obj" or "bin" or "")
                && Namespace().Match(File.ReadAllText(file)) is { Success: true } m)
            {
                Assert.True(m.Groups[1].Value == $"{Root}.{folder}"
                    || (m.Groups[1].Value == $"{Root}.Engine" && folder.Split('.') is ["Engine", _])
                    || (m.Groups[1].Value == $"{Root}.Expressions.Samples"
                        && folder.Split('.') is ["Expressions", "Samples", _]),
                    $"{Path.GetRelativePath(src, file)} says {m.Groups[1].Value}");
            }
        }
    }

    /// <summary>.editorconfig states the width. The engine's files do not keep it yet.</summary>
    [Fact]
    public void Lines_OfTheBalancer_KeepTheWidth()
    {
        const int Width = 120;
        string src = Path.Combine(RoomTests.Root(), "src", Root);
        var wide = Directory.EnumerateFiles(src, "*.cs", SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(src, f)).Where(f => f.Split('/')[0] is not ("obj" or "bin" or "Engine"))
            .SelectMany(f => File.ReadLines(Path.Combine(src, f)).Index().Where(l => l.Item.Length > Width)
                .Select(l => $"{f}:{l.Index + 1}"));
        Assert.Empty(wide);
    }

    /// <summary>The type as a file names it, without what the compiler made inside of it.</summary>
    private static string Outer(Type type)
    {
        while (type.DeclaringType is { } outer)
        {
            type = outer;
        }

        return $"{type.Namespace![(Root.Length + 1)..]}.{type.Name.Split('`')[0]}";
    }

    [GeneratedRegex("^namespace ([A-Za-z.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();
}
