using System.Reflection;
using System.Reflection.Emit;
using System.Text.RegularExpressions;

namespace Buoy.House.Tests;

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
        ["Expressions.Samples", "Expressions.Patterns", "Expressions.Conditions"],
        ["StickTables", "Resolvers", "Mailers", "Health"],
        ["Logging", "Filters", "Filters.Caching"],
        ["Peers", "Rules"],
        ["Configuration", "State", "Acme", "Outbound"],
        ["Rules.Actions", "Rules.Fetches"],
        ["Loading", "Loading.CheckParsers", "Loading.RuleParsers", "Loading.TlsParsers"],
        ["Engine", "Engine.Balance", "Engine.Tls"],
        ["Control", "Control.Cli", "Stats", "Metrics"],
        ["Host", "Host.Master"],
    ];

    /// <summary>Small types whose file stands on the wrong floor. The list may only shrink.</summary>
    private static readonly string[] Misplaced =
    [
        "Engine.Balance.Hashes", "Engine.ConnectionError", "Engine.ConnectionErrors", "Engine.ProxyHeaderOptions",
        "Engine.SocketAddressBytes", "Engine.Sockets",
    ];

    [Fact]
    public void Folders_OfTheBalancer_UseOnlyWhatStandsBelow()
    {
        var floor = Floors.SelectMany((names, i) => names.Select(n => (Name: $"{Root}.{n}", Floor: i)))
            .ToDictionary(x => x.Name, x => x.Floor);
        var assembly = Assembly.Load(Root);
        var types = assembly.GetTypes()
            .Where(t => t.Namespace?.StartsWith(Root, StringComparison.Ordinal) == true).ToList();
        Assert.DoesNotContain(types.Select(t => t.Namespace!), n => !floor.ContainsKey(n));
        var excused = new HashSet<string>();
        var found = new SortedSet<string>(StringComparer.Ordinal);
        foreach (var type in types)
        {
            foreach (var used in Uses(type)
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

    /// <summary>Every type that a declaration or a body names.</summary>
    private static IEnumerable<Type> Uses(Type type)
    {
        const BindingFlags All =
            BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance | BindingFlags.Static
            | BindingFlags.DeclaredOnly;
        var found = new HashSet<Type>();
        Add(type.BaseType);
        foreach (var i in type.GetInterfaces().Except(type.BaseType?.GetInterfaces() ?? []))
        {
            Add(i);
        }

        foreach (var f in type.GetFields(All))
        {
            Add(f.FieldType);
        }

        foreach (var m in type.GetMethods(All).Cast<MethodBase>().Concat(type.GetConstructors(All)))
        {
            Add((m as MethodInfo)?.ReturnType);
            foreach (var p in m.GetParameters())
            {
                Add(p.ParameterType);
            }

            if (m.GetMethodBody() is { } body)
            {
                foreach (var l in body.LocalVariables)
                {
                    Add(l.LocalType);
                }

                foreach (var member in Named(m, body.GetILAsByteArray()!))
                {
                    Add(member as Type ?? member.DeclaringType);
                    Add((member as FieldInfo)?.FieldType);
                }
            }
        }

        return found;

        void Add(Type? t)
        {
            if (t is null)
            {
                return;
            }

            if (t.HasElementType)
            {
                Add(t.GetElementType());
                return;
            }

            if (found.Add(t))
            {
                foreach (var argument in t.GetGenericArguments())
                {
                    Add(argument);
                }
            }
        }
    }

    /// <summary>
    /// Members whose tokens stand in a body (ECMA-335 III: one or two bytes of operation, then its operand).
    /// </summary>
    private static IEnumerable<MemberInfo> Named(MethodBase method, byte[] il)
    {
        Type[]? ofType = method.DeclaringType!.IsGenericType ? method.DeclaringType.GetGenericArguments() : null;
        Type[]? ofMethod = method.IsGenericMethod ? method.GetGenericArguments() : null;
        for (int at = 0; at < il.Length;)
        {
            var code = il[at] == 0xFE ? Codes[unchecked((short)(0xFE00 | il[at + 1]))] : Codes[il[at]];
            at += code.Size;
            switch (code.OperandType)
            {
                case OperandType.InlineNone:
                    break;
                case OperandType.InlineField or OperandType.InlineMethod or OperandType.InlineTok
                    or OperandType.InlineType:
                    if (method.Module.ResolveMember(BitConverter.ToInt32(il, at), ofType, ofMethod) is { } member)
                    {
                        yield return member;
                    }

                    at += 4;
                    break;
                case OperandType.InlineSwitch:
                    at += 4 + (4 * BitConverter.ToInt32(il, at));
                    break;
                case OperandType.InlineI8 or OperandType.InlineR:
                    at += 8;
                    break;
                case OperandType.InlineVar:
                    at += 2;
                    break;
                case OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar:
                    at++;
                    break;
                default:
                    at += 4;
                    break;
            }
        }
    }

    private static readonly Dictionary<short,
        OpCode> Codes = typeof(OpCodes).GetFields().Select(f => (OpCode)f.GetValue(null)!)
        .ToDictionary(c => c.Value);

    [GeneratedRegex("^namespace ([A-Za-z.]+);", RegexOptions.Multiline)]
    private static partial Regex Namespace();
}
