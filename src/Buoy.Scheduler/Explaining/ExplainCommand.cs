using System.Text;
using System.Text.Json;
using System.Xml.Linq;
using Buoy.Scheduler.Model;

namespace Buoy.Scheduler.Explaining;

/// <summary>The arguments of <see cref="ExplainCommand"/>. Without a file it reads the live CIB.</summary>
public sealed record ExplainRequest(string Resource, string? Node = null, string? File = null, bool IsJson = false);

/// <summary>The command <c>explain RESOURCE [--node N] [--json] [-x FILE]</c>.</summary>
public static class ExplainCommand
{
    /// <summary>Runs the command; all input and output goes through the caller.</summary>
    /// <param name="explain">As <see cref="Explain.Of"/>.</param>
    /// <param name="open">Opens a CIB: of a file, or of the live cluster for "".</param>
    /// <param name="write">Takes what is printed.</param>
    /// <param name="suggest">Gives a hint for an unknown name, from the known ones.</param>
    /// <returns>
    /// The exit code: 0 on success, 65 for input that is not a CIB, 66 for input that cannot be read, and 105 for an
    /// unknown resource or node.
    /// </returns>
    public static int Run(
        ExplainRequest request, Func<XElement, string, IReadOnlyList<Explanation>?> explain,
        Func<string, TextReader> open, Action<string> write,
        Func<string, IEnumerable<string>, string?>? suggest = null)
    {
        var (resource, node, file, json) = request;
        XElement cib;
        try
        {
            using TextReader text = open(file ?? "");

            // The placement copies the CIB, and reads its history.
            cib = CibLoader.Load(text, whole: true);
        }
        catch (System.Xml.XmlException e)
        {
            write($"explain: {file ?? "the live CIB"}: not XML: {e.Message}\n");
            return 65;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidOperationException)
        {
            write($"explain: {file ?? "the live CIB"}: {e.Message}\n");
            return 66;
        }

        if (cib.Name.LocalName != "cib" || cib.Element("configuration") is null)
        {
            write($"explain: {file ?? "the live CIB"}: expected is an element 'cib' with a 'configuration'\n");
            return 65;
        }

        if (explain(cib, resource) is not { } all)
        {
            write($"explain: there is no resource '{resource}'\n");
            Suggest(resource, cib.Element("configuration")!.Elements("resources").Descendants()
                .Where(static e => e.Name.LocalName is "primitive" or "group" or "clone" or "master")
                .Attributes("id").Select(static id => id.Value));
            return 105;
        }

        if (node is not null && !all.Any(e => e.Nodes.Any(n => n.Node == node)))
        {
            write($"explain: there is no node '{node}'\n");
            Suggest(node, all.SelectMany(static e => e.Nodes).Select(static n => n.Node));
            return 105;
        }

        write(json ? Json(all, node) : string.Join('\n', all.Select(e => e.ToText(node))));
        return 0;

        void Suggest(string unknown, IEnumerable<string> known)
        {
            if (suggest?.Invoke(unknown, known) is { } hint)
            {
                write($"explain: {hint}\n");
            }
        }
    }

    private static string Json(IReadOnlyList<Explanation> all, string? node)
    {
        using var stream = new MemoryStream();
        using (var json = new Utf8JsonWriter(stream, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartArray();
            foreach (Explanation e in all)
            {
                (node is null ? e : e with { Nodes = [.. e.Nodes.Where(n => n.Node == node)] }).Write(json);
            }

            json.WriteEndArray();
        }

        return Encoding.UTF8.GetString(stream.ToArray()) + "\n";
    }
}
