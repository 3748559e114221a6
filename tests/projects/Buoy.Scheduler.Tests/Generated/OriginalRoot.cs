using System.Diagnostics;
using System.Globalization;
using System.Xml.Linq;

namespace Buoy.Scheduler.Tests.Generated;

/// <summary>What the original says of one CIB; an empty graph means that it gave up.</summary>
internal sealed record OriginalAnswer(string Report, string Graph, int ExitCode)
{
    /// <summary>A fault of the original's own: it aborts, hangs, or its transition waits for itself.</summary>
    public bool IsFault => ExitCode != 0 || Graph.Length == 0 || Report.Contains("invalid transition")
        || Report.Contains("fatal assertion");
}

/// <summary>
/// Pacemaker's crm_simulate: the newest release, in a root of its own (CONTRIBUTING.md tells how it is made), else the
/// installed one. Many CIBs are asked in one go, since a process for each costs more than its answer.
/// </summary>
internal static class OriginalRoot
{
    /// <summary>The root with the newest release, or null where there is none.</summary>
    public static string? Path => SharedData.NewestOriginals;

    /// <param name="root">Whose original is asked; "" is the installed one.</param>
    public static IReadOnlyList<OriginalAnswer> Ask(IReadOnlyList<XElement> cibs, string more = "", string? root = null)
    {
        root ??= Path ?? "";
        string folder = Directory.CreateDirectory(
            $"{root}{System.IO.Path.GetTempPath()}buoy-{Guid.NewGuid():N}").FullName;
        try
        {
            for (int i = 0; i < cibs.Count; i++)
            {
                Dated(cibs[i]).Save(System.IO.Path.Combine(folder, $"{i}.xml"), SaveOptions.DisableFormatting);
            }

            string inside = folder[root.Length..];
            string script = $"cd {inside}; export LC_ALL=C CIB_shadow_dir={inside}; i=0; "
                + $"while [ $i -lt {cibs.Count.ToString(CultureInfo.InvariantCulture)} ]; do timeout {Patience} "
                + $"crm_simulate -x $i.xml -S -G $i.graph {more} >$i.out 2>&1; echo $? >$i.rc; i=$((i+1)); done";
            using Process process = root.Length > 0
                ? Process.Start("chroot", [root, "/bin/sh", "-c", script]) : Process.Start("/bin/sh", ["-c", script]);
            process.WaitForExit();
            string Read(int i, string kind) =>
                System.IO.Path.Combine(folder, $"{i}.{kind}") is var f && File.Exists(f) ? File.ReadAllText(f) : "";
            return [.. Enumerable.Range(0, cibs.Count).Select(i => new OriginalAnswer(
                Read(i, "out"), Read(i, "graph"),
                int.TryParse(Read(i, "rc"), CultureInfo.InvariantCulture, out int rc) ? rc : -1))];
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    /// <summary>Seconds after which the original hangs: it does on a few clusters.</summary>
    private const int Patience = 20;

    /// <summary>A CIB without a time of its own is judged at the tests' common one.</summary>
    private static XElement Dated(XElement cib)
    {
        var copy = new XElement(cib);
        if (copy.Attribute("execution-date") is null)
        {
            copy.SetAttributeValue("execution-date", WideCib.Now.ToUnixTimeSeconds());
        }

        return copy;
    }
}
