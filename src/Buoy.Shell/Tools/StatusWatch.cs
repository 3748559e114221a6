using System.Diagnostics;
using System.Globalization;
using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Service;
using Buoy.Shell.Status;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// The continuous mode of crm_mon. It refreshes a terminal or a file, or runs as a daemon that calls an external agent
/// for each operation (with the CRM_notify_* environment that ocf:pacemaker:ClusterMon's agents expect).
/// </summary>
internal sealed class StatusWatch(ShellServices services, GivenOptions options, int interval)
{
    private const string ClearScreen = "\x1b[H\x1b[2J";

    private readonly HashSet<string> _reported = [];

    /// <param name="once">Prints the status once to a writer.</param>
    public int Run(string[] args, Func<TextWriter, int> once, TextWriter output, TextWriter error)
    {
        if (options.Has("daemonize") && services.Variable("BUOY_CRM_MON") is null)
        {
            return Detach(args, error);
        }

        string? file = options.Value("as-html") ?? options.Value("output-to"), agent = options.Value("external-agent");
        if (options.Value("pid-file") is { } pid)
        {
            File.WriteAllText(pid, $"{Environment.ProcessId,10}\n");
        }

        using var ended = new ManualResetEventSlim();
        using var signal = System.Runtime.InteropServices.PosixSignalRegistration.Create(
            System.Runtime.InteropServices.PosixSignal.SIGTERM, c =>
            {
                c.Cancel = true;
                ended.Set();
            });
        bool first = true;
        do
        {
            if (agent is not null)
            {
                Notify(agent, first);
            }

            if (file is not null)
            {
                var page = new StringWriter();
                once(page);
                AtomicFile.Write(file, page.ToString());
            }
            else if (agent is null)
            {
                var text = new StringWriter();
                int status = once(text);
                output.Write(ClearScreen + text);
                output.Flush();
                if (status == ExitCode.NotConnected && first)
                {
                    return status;
                }
            }

            first = false;
        }
        while (!ended.Wait(interval));
        return ExitCode.Ok;
    }

    /// <summary>Starts the same program again in the background, detached from the terminal.</summary>
    private static int Detach(string[] args, TextWriter error)
    {
        string program = Environment.ProcessPath ?? "";
        // The reader of our output waits until every process has closed it, so the background process must not inherit
        // it.
        var start = new ProcessStartInfo("/bin/sh") { UseShellExecute = false };
        foreach (string a in
            (string[])["-c", "exec setsid -f \"$@\" </dev/null >/dev/null 2>&1", "sh", program, "crm_mon",
            .. args])
        {
            start.ArgumentList.Add(a);
        }

        start.Environment["BUOY_CRM_MON"] = "1";
        try
        {
            using Process p = Process.Start(start)!;
            p.WaitForExit();
            return p.ExitCode;
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            error.Write($"crm_mon: cannot go to the background: {e.Message}\n");
            return ExitCode.Error;
        }
    }

    private void Notify(string agent, bool first)
    {
        CibDocument cib;
        try
        {
            using Cluster.ControlConnection connection = services.Connect();
            cib = services.Source(connection).Query();
        }
        catch (CibException)
        {
            return;
        }

        foreach (OperationView o in services.Status(cib, services.Now()).Operations)
        {
            if (!_reported.Add($"{o.Node} {o.Key} {o.CallId}") || first)
            {
                continue;
            }

            var start = new ProcessStartInfo(agent);
            foreach ((string name, string value) in new (string, string)[]
            {
                ("recipient", options.Value("external-recipient") ?? ""), ("node", o.Node), ("rsc", o.Resource),
                ("task", o.Task), ("desc", StatusPrinter.ReturnCode(o.Rc)), ("rc", Number(o.Rc)),
                ("target_rc", Number(o.TargetRc)), ("status", Number(o.OpStatus)),
            })
            {
                start.Environment["CRM_notify_" + name] = value;
            }

            Agents.InstalledAgents.Execute(start, TimeSpan.FromSeconds(30));
        }
    }

    private static string Number(int n) => n.ToString(CultureInfo.InvariantCulture);
}
