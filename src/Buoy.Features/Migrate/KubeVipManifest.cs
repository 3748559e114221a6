using System.Text.RegularExpressions;
using Buoy.Features.Setup;
using YamlDotNet.RepresentationModel;

namespace Buoy.Features.Migrate;

/// <summary>A variable of kube-vip's environment, or an argument.</summary>
/// <param name="Value">Its value, or null if that comes from outside the manifest.</param>
internal sealed record KubeVipSetting(int Line, string Name, string? Value);

/// <summary>Finds kube-vip's container in a Pod, a DaemonSet or a list of objects, in YAML or JSON.</summary>
internal static partial class KubeVipManifest
{
    /// <summary>Returns whether the text is a Kubernetes manifest.</summary>
    public static bool IsOne(string text) => ApiVersion().IsMatch(text);

    /// <exception cref="FormatException">It is no YAML, or has not exactly one such container.</exception>
    public static List<KubeVipSetting> Parse(string text)
    {
        var stream = YamlFile.Parse(text);
        var found = stream.Documents.SelectMany(static d => Items(d.RootNode, "items").Prepend(d.RootNode))
            .SelectMany(static o => Items(At(o, "spec", "template", "spec") ?? At(o, "spec"), "containers"))
            .Where(static c => Text(c, "name") == "kube-vip" || Image().IsMatch(Text(c, "image") ?? "")).ToList();
        if (found is not [var container])
        {
            throw new FormatException($"found {found.Count} containers of kube-vip, expected one in a Pod or a "
                + "DaemonSet");
        }

        return
        [
            .. Items(container, "env").Select(static e => new KubeVipSetting(Line(e),
                Text(e, "name") ?? throw new FormatException($"line {Line(e)}: expected a variable with a name"),
                At(e, "valueFrom") is null ? Text(e, "value") ?? "" : null)),
            .. Items(container, "envFrom").Select(static e => new KubeVipSetting(Line(e), "envFrom", null)),
            .. Items(container, "command").Skip(1).Concat(Items(container, "args")).OfType<YamlScalarNode>()
                .Where(static a => a.Value?.StartsWith('-') == true)
                .Select(static a => new KubeVipSetting(Line(a), a.Value!.Split('=')[0], "true")),
        ];
    }

    private static int Line(YamlNode node) => (int)node.Start.Line;

    private static YamlNode? At(YamlNode? node, params string[] path) => path.Aggregate(node, static (n, key) =>
        n is YamlMappingNode map && map.Children.TryGetValue(key, out var child) ? child : null);

    private static string? Text(YamlNode node, string key) => (At(node, key) as YamlScalarNode)?.Value;

    private static IList<YamlNode> Items(YamlNode? node, string key) =>
        (At(node, key) as YamlSequenceNode)?.Children ?? [];

    [GeneratedRegex("""^[ \t]*apiVersion\s*:|"apiVersion"\s*:""", RegexOptions.Multiline)]
    private static partial Regex ApiVersion();

    [GeneratedRegex("(^|/)kube-vip(-iptables)?([:@]|$)")]
    private static partial Regex Image();
}
