using System.Diagnostics;
using System.Xml.Linq;
using Buoy.Cib;
using Buoy.Linux.Processes;
using Buoy.Scheduler.Model;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Frame;

namespace Buoy.Shell.Tools;

/// <summary>
/// crm_shadow(8): shadow copies of the configuration for trying out changes. A copy is the file <c>shadow.NAME</c> in
/// CIB_shadow_dir. All tools work on it while CIB_shadow names it.
/// </summary>
internal sealed class CrmShadow(ShellServices services)
{
    private static readonly OptionText Options = new(
        """
        crm_shadow - perform Pacemaker configuration changes in a sandbox
        Usage: crm_shadow COMMAND [OPTION …]

          -w, --which                which copy is in use
          -p, --display              print the copy in use
          -E, --edit                 edit it with $EDITOR
          -d, --diff                 how it differs from the cluster
          -F, --file                 where it stands
          -c, --create=NAME          make a copy of the cluster's configuration
          -e, --create-empty=NAME    make an empty one
          -C, --commit=NAME          hand a copy to the cluster
          -D, --delete=NAME          remove a copy
          -r, --reset=NAME           copy the cluster's configuration anew
          -s, --switch=NAME          use another copy
          -f, --force                do it in spite of the danger
          -b, --batch                start no new shell
          -a, --all                  with --commit: the status too
          -v, --validate-with=SCHEMA with --create-empty: of this schema
          -V, --verbose              accepted
          -$, --version              the version
          -?, --help                 this text

        Example:
          crm_shadow -b -c test; CIB_shadow=test crm configure; crm_shadow -b -C test --force

        """,
        abbreviated: true);

    public int Run(string[] args, TextReader input, TextWriter output, TextWriter error)
    {
        GivenOptions o = Options.Read(args);
        string? command = o.LastOf("help", "version", "which", "display", "edit", "diff", "file", "create",
            "create-empty", "commit", "delete", "reset", "switch");
        if (o.Problem is not null || command is null)
        {
            error.Write(o.Problem is { } problem ? $"crm_shadow: {problem}\n{Options.Help}" : Options.Help);
            return ExitCode.Usage;
        }

        if (command is "help" or "version")
        {
            output.Write(command == "help" ? Options.Help : ShellServices.VersionText);
            return ExitCode.Ok;
        }

        try
        {
            if (o.Value(command) is { } name)
            {
                return OnCopy(o, command, name, output, error);
            }

            return OnActive(command, output, error);
        }
        catch (CibException e)
        {
            error.Write(e.Status == ExitCode.NotConnected
                ? PacemakerTexts.NoCib + "\n"
                : $"crm_shadow: {e.Message}\n");
            return e.Status;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.Write($"crm_shadow: {e.Message}\n");
            return ExitCode.CannotCreate;
        }
    }

    /// <summary>
    /// Returns the cluster's real CIB (or CIB_file, if it is set), regardless of the active shadow copy.
    /// </summary>
    private ICibSource RealCib(ControlConnection connection)
    {
        if (services.Variable("CIB_file") is { } file)
        {
            return new FileCibSource(file);
        }

        return new LiveCibSource(connection);
    }

    private int OnActive(string command, TextWriter output, TextWriter error)
    {
        if (services.Shadow is not { } name)
        {
            error.Write("No active shadow configuration defined\n");
            return ExitCode.NoSuch;
        }

        string file = services.ShadowFile(name);
        switch (command)
        {
            case "which":
                output.Write(name + "\n");
                return ExitCode.Ok;
            case "file":
                output.Write(file + "\n");
                return ExitCode.Ok;
        }

        if (!File.Exists(file))
        {
            return Missing(name, error);
        }

        switch (command)
        {
            case "edit":
                return ExternalEditor.Edit(services.Variable("EDITOR") ?? "vi", file);
            case "diff":
                using (ControlConnection connection = services.Connect())
                {
                    XElement? patch = CibPatch.Make(RealCib(connection).Query(), new FileCibSource(file).Query(),
                        true);
                    output.Write(patch is null ? "" : CibText.Format(patch));
                    return patch is null ? ExitCode.Ok : ExitCode.Error;
                }

            default:
                output.Write(new FileCibSource(file).Query().ToXml());
                return ExitCode.Ok;
        }
    }

    private void Join(ICibSource cluster, CibDocument copy, string name)
    {
        string origin = services.ShadowOrigin(name);
        IReadOnlyList<string> both = CibCommit.Apply(cluster, new FileCibSource(origin).Query(), copy, "crm_shadow");
        if (both.Count > 0)
        {
            throw new CibException(ExitCode.Old, $"the cluster's configuration was changed too since {name} was made "
                + $"({string.Join(", ", both)}): nothing was committed; crm_shadow --reset {name} makes a new copy");
        }

        File.WriteAllText(origin, copy.ToXml());
    }

    private static int Missing(string name, TextWriter error)
    {
        error.Write($"Could not access shadow instance '{name}': No such file or directory\n");
        return ExitCode.NoSuch;
    }

    private int OnCopy(GivenOptions o, string command, string name, TextWriter output, TextWriter error)
    {
        string file = services.ShadowFile(name);
        bool there = File.Exists(file), force = o.Has("force");
        if (name.Contains('/'))
        {
            error.Write($"crm_shadow: '{name}' is not a name: it must not have a slash\n");
            return ExitCode.Usage;
        }

        if (command is "commit" or "delete" && !force)
        {
            error.Write($"crm_shadow: --{command} cannot be undone, so it needs --force. Nothing was changed.\n");
            return ExitCode.Usage;
        }

        if (!there && command is "reset" or "commit" or "switch")
        {
            return Missing(name, error);
        }

        if (there && command is "create" or "create-empty" && !force)
        {
            error.Write($"crm_shadow: the copy '{name}' exists. Choose another name, or replace it with --force.\n");
            return ExitCode.CannotCreate;
        }

        using ControlConnection connection = services.Connect();
        switch (command)
        {
            case "create" or "reset":
                File.WriteAllText(file, RealCib(connection).Query().ToXml());
                File.Copy(file, services.ShadowOrigin(name), overwrite: true);
                break;
            case "create-empty":
                CibDocument empty = CibDocument.Empty();
                string schema = o.Value("validate-with") ?? CibDocument.ValidateWith;
                empty.Edit(root => root.SetAttributeValue("validate-with", schema));
                output.Write($"Created new {schema} configuration\n");
                File.WriteAllText(file, empty.ToXml());
                File.Delete(services.ShadowOrigin(name));
                break;
            case "delete":
                File.Delete(file);
                File.Delete(services.ShadowOrigin(name));
                return Leave(output);
            case "commit":
                CibDocument copy = new FileCibSource(file).Query();
                if (!o.Has("all") && File.Exists(services.ShadowOrigin(name)))
                {
                    Join(RealCib(connection), copy, name);
                    return Leave(output);
                }

                string part = o.Has("all") ? "cib" : "configuration";
                RealCib(connection).Apply([new CibOperation(CibOperationKind.Replace, o.Has("all") ? null : part,
                    Xml: CibText.Compact(copy.Section(part)!))], null, "crm_shadow");
                return Leave(output);
        }

        return Enter(o, name, output);
    }

    private static int Leave(TextWriter output)
    {
        output.Write("To work on the cluster again, run:\n  unset CIB_shadow\n");
        return ExitCode.Ok;
    }

    /// <summary>
    /// Starts a shell that works on the copy. In batch mode or without a terminal, prints how to select the copy
    /// instead.
    /// </summary>
    private int Enter(GivenOptions o, string name, TextWriter output)
    {
        if (o.Has("batch") || !services.IsTerminal())
        {
            output.Write($"To work on the copy, run:\n  CIB_shadow={name} ; export CIB_shadow\n");
            return ExitCode.Ok;
        }

        output.Write($"This shell works on the copy '{name}'. Ctrl-D leaves it.\n");
        output.Flush();
        var start = new ProcessStartInfo(services.Variable("SHELL") ?? "/bin/sh");
        start.Environment["CIB_shadow"] = name;
        start.Environment["PS1"] = $"shadow[{name}] # ";
        using Process shell = Process.Start(start)!;
        shell.WaitForExit();
        return shell.ExitCode;
    }
}
