using System.Text;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Buoy.Features.Setup;

/// <summary>A file that cloud-init writes on a node.</summary>
internal sealed record CloudFile(string Path, string Mode, byte[] Content);

/// <summary>User-data for cloud-init (its "cloud-config" format, which is YAML).</summary>
internal static class UserData
{
    private const string Header = "#cloud-config";

    /// <summary>Keys that are written here, which a file of the user's own may not have as well.</summary>
    private static readonly string[] Taken = ["write_files", "runcmd", "hostname", "fqdn", "prefer_fqdn_over_hostname"];

    /// <summary>Returns the text of the user-data.</summary>
    /// <param name="node">The node's name; with its domain where it has one.</param>
    /// <param name="own">Further keys, from the user's own file; it begins with #cloud-config.</param>
    public static string Write(string node, IEnumerable<CloudFile> files, IEnumerable<string[]> commands, string? own)
    {
        var root = Read(own ?? Header);
        root.Style = YamlDotNet.Core.Events.MappingStyle.Block;
        root.Add("hostname", Quoted(node.Split('.')[0]));
        if (node.Contains('.'))
        {
            root.Add("fqdn", Quoted(node));
        }

        root.Add("write_files", new YamlSequenceNode(files.Select(Entry)));
        root.Add("runcmd", new YamlSequenceNode(commands.Select(static words =>
            new YamlSequenceNode(words.Select(Quoted)) { Style = YamlDotNet.Core.Events.SequenceStyle.Flow })));
        using var text = new StringWriter();
        new YamlStream(new YamlDocument(root)).Save(text, assignAnchors: false);
        return $"{Header}\n{text}";
    }

    /// <summary>Returns why the user's own file cannot be merged into the user-data, or null if it can.</summary>
    public static string? Problem(string own)
    {
        try
        {
            if (Read(own).Children.Keys.OfType<YamlScalarNode>().FirstOrDefault(static k => Taken.Contains(k.Value))
                is { } key)
            {
                return $"line {key.Start.Line}: '{key.Value}' is written by buoy cloud-init: leave it out";
            }

            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    private static YamlMappingNode Read(string own)
    {
        if (!own.StartsWith(Header, StringComparison.Ordinal))
        {
            throw new FormatException($"line 1: expected {Header}");
        }

        return YamlFile.Parse(own).Documents switch
        {
            [] or [{ RootNode: YamlScalarNode { Value: "" } }] => [],
            [{ RootNode: YamlMappingNode keys }] => keys,
            var all => throw new FormatException(
                $"line {all[^1].RootNode.Start.Line}: expected one document with keys and their values"),
        };
    }

    /// <summary>Plain ASCII stays readable. Anything else is encoded, so that it arrives byte for byte.</summary>
    private static YamlMappingNode Entry(CloudFile file)
    {
        var entry = new YamlMappingNode { { "path", file.Path }, { "permissions", Quoted(file.Mode) } };
        if (file.Content is [> (byte)' ', .., not (byte)'\n', (byte)'\n']
            && file.Content.All(static b => b is (>= 32 and < 127) or 9 or 10))
        {
            entry.Add("content",
                new YamlScalarNode(Encoding.ASCII.GetString(file.Content)) { Style = ScalarStyle.Literal });
        }
        else
        {
            entry.Add("encoding", "b64");
            entry.Add("content", Quoted(Convert.ToBase64String(file.Content)));
        }

        return entry;
    }

    private static YamlScalarNode Quoted(string word) => new(word) { Style = ScalarStyle.SingleQuoted };
}
