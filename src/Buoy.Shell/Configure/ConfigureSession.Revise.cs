using System.Diagnostics;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Processes;
using Buoy.Shell.Language;

namespace Buoy.Shell.Configure;

/// <summary>
/// The commands edit and filter, which pass objects to a program as text and replace them with the result.
/// </summary>
public sealed partial class ConfigureSession
{
    /// <summary>edit [xml] [ID …]: opens the objects in an editor and replaces them with the edited text.</summary>
    /// <param name="again">Called after an error. Returns whether to open the editor again.</param>
    public bool Edit(IReadOnlyList<string> arguments, string editor, Func<bool> again)
    {
        string file = Path.GetTempFileName();
        try
        {
            using (var writer = new StreamWriter(file))
            {
                if (!Print([.. arguments], writer, []))
                {
                    return false;
                }
            }

            string before = File.ReadAllText(file);
            do
            {
                int status = ExternalEditor.Edit(editor, file);
                if (status != 0)
                {
                    _messages.Error($"{editor}: exit status {status}: nothing was changed");
                    return false;
                }

                string after = File.ReadAllText(file);
                if (after == before || Take(after, arguments))
                {
                    return true;
                }
            }
            while (again());

            return false;
        }
        finally
        {
            File.Delete(file);
        }
    }

    /// <summary>filter PROGRAM [ID …]: pipes the objects through a program and replaces them with its output.</summary>
    public bool Filter(string program, IReadOnlyList<string> arguments)
    {
        var text = new StringWriter();
        if (!Print([.. arguments], text, []))
        {
            return false;
        }

        var start = new ProcessStartInfo("/bin/sh", ["-c", program]) { RedirectStandardInput = true };
        start.RedirectStandardOutput = true;
        using Process p = Process.Start(start)!;
        Task<string> reply = p.StandardOutput.ReadToEndAsync();
        try
        {
            p.StandardInput.Write(text.ToString());
            p.StandardInput.Close();
        }
        catch (IOException)
        {
            // The program did not read all of its input. Its exit status shows whether that is an error.
        }

        p.WaitForExit();
        if (p.ExitCode != 0)
        {
            _messages.Error($"{program}: exit status {p.ExitCode}: nothing was changed");
            return false;
        }

        return Take(reply.Result, arguments);
    }

    /// <summary>
    /// Replaces the objects that were shown with the edited text. Objects missing from the text are deleted.
    /// </summary>
    private bool Take(string text, IReadOnlyList<string> arguments)
    {
        CibDocument before = _cib.Clone();
        List<string> filters = [.. arguments.Where(a => a != "xml")];
        if (filters.Count == 0)
        {
            Erase(nodes: false);
        }

        List<XElement> all = [.. Objects(_cib)];
        List<XElement> shown = [.. all.Where(Choose(all, filters)!.Contains)];
        bool xml = arguments.Contains("xml") || text.TrimStart().StartsWith("<?xml", StringComparison.Ordinal);
        if (xml ? TakeXml(text, shown) : TakeLines(text, shown))
        {
            return true;
        }

        _cib = before;
        return false;
    }

    private bool TakeLines(string text, List<XElement> shown)
    {
        var keys = shown.Select(KeyOf).ToHashSet();
        var others = Objects(_cib).Where(o => !IsOptionSet(o)).Select(KeyOf).Except(keys).ToList();

        // Delete removed containers first to release their members, because a new container may name them.
        List<string> lines = [.. CrmTokenizer.Lines(new StringReader(text)).Select(l => l.Item2)];
        foreach (XElement container in shown.Where(
            o => Members(o).Any() && !lines.Exists(l => DefinesContainer(l, IdOf(o)))))
        {
            DeleteObject(container);
        }

        // Loading a line only adds to an option set. The text has the full content of a set that was shown, so that set
        // is emptied first. Its options keep their ids.
        List<(XElement Set, XElement Was)> sets = [.. shown.Where(IsOptionSet).Select(s => (s, new XElement(s)))];
        foreach ((XElement set, _) in sets)
        {
            set.RemoveNodes();
            set.SetAttributeValue("score", null);
        }

        _named.Clear();
        if (!LoadText(text) || !NoneOf(others.Where(_named.Contains).Select(k => k.Id)))
        {
            return false;
        }

        sets.ForEach(s => KeepIds(s.Was, s.Set));
        DeleteAll(keys.Except(_named).ToHashSet());
        return true;
    }

    /// <summary>XML shows a member inside its container, so the units are the children of the sections.</summary>
    private bool TakeXml(string text, List<XElement> shown)
    {
        if (ConfigurationOf(text) is not { } configuration)
        {
            return false;
        }

        var units = shown.Select(UnitOf).DistinctBy(KeyOf).ToDictionary(KeyOf);
        List<XElement> told = [.. configuration.Elements()
            .SelectMany(s => s.Name == "fencing-topology" ? [s] : s.Elements())];
        var others = Objects(_cib).Select(UnitOf).Select(KeyOf).Except(units.Keys).ToHashSet();
        if (!NoneOf(told.Select(KeyOf).Where(others.Contains).Select(k => k.Id)))
        {
            return false;
        }

        foreach (XElement e in told)
        {
            if (units.Remove(KeyOf(e), out XElement? old))
            {
                old.ReplaceWith(new XElement(e));
                e.Remove();
            }
        }

        // A member that the text has moved elsewhere still exists. Constraints are removed only for resources that are
        // gone entirely.
        List<string> resources = [.. units.Values.Where(u => SectionName(u.Name.LocalName) == "resources")
            .DescendantsAndSelf().Where(IsObject).Select(IdOf)];
        units.Values.Remove();
        if (!LoadXml(configuration))
        {
            return false;
        }

        resources.Where(id => Resource(id) is null).ToList().ForEach(RemoveHanging);
        return true;
    }

    /// <summary>
    /// Returns false, after printing an error, if the text would overwrite objects that were not shown.
    /// </summary>
    private bool NoneOf(IEnumerable<string> unseen)
    {
        string ids = string.Join(", ", unseen);
        if (ids.Length > 0)
        {
            _messages.Error($"Elements {ids} already exist");
        }

        return ids.Length == 0;
    }

    private void DeleteAll(HashSet<(bool IsNode, string Id)> keys)
    {
        // Delete constraints first, so that those removed from the text are not reported as hanging.
        foreach (XElement e in Objects(_cib).Where(o => keys.Contains(KeyOf(o))).Reverse().ToList())
        {
            if (e.Parent is not null)
            {
                DeleteObject(e);
            }
        }
    }

    /// <summary>Whether a line, in crm syntax or XML, defines the container with this id.</summary>
    private static bool DefinesContainer(string line, string id) =>
        line.Split([' ', '\t'], 3, StringSplitOptions.RemoveEmptyEntries) is [var word, var name, ..]
        && (word == "xml" ? line.Contains($"id=\"{id}\"", StringComparison.Ordinal) : name.Trim('"', '\'') == id);

    private static bool IsOptionSet(XElement e) => e.Name.LocalName is "cluster_property_set" or "meta_attributes";
}
