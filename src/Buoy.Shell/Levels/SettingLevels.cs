using Buoy.Cib;
using Buoy.Linux.Files;
using Buoy.Shell.Cluster;
using Buoy.Shell.Tools.Resources;

namespace Buoy.Shell.Levels;

/// <summary>The <c>crm maintenance</c> level.</summary>
internal sealed class MaintenanceLevel(Crm crm) : Level(crm)
{
    public override string Name => "maintenance";

    public override IReadOnlyList<string> Commands { get; } = ["on", "off", "action"];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        if (command == "action")
        {
            return a.Count < 2 ? Usage(command, "rsc action", a.Count) : Act(a[0], a[1]);
        }

        string value = command == "on" ? "true" : "false";
        if (a.Count == 0)
        {
            new CibEdits(Crm.Source, "crm_attribute").SetProperty("maintenance-mode", value);
            return true;
        }

        var cib = Crm.Source.Query();
        if (CibEdits.Resource(cib, a[0]) is null)
        {
            return NoResource(cib, a[0]);
        }

        new CibEdits(Crm.Source, "crm_resource").SetAttribute(a[0], "meta", "maintenance", value);
        return true;
    }

    private bool Act(string rsc, string action)
    {
        if (action is not ("start" or "stop" or "monitor"))
        {
            Crm.Messages.Error($"maintenance.action: '{action}' is none of start, stop, monitor");
            return false;
        }

        string option = action == "monitor" ? "--force-check" : "--force-" + action;
        return new CrmResource(Crm.Services).Run(["-r", rsc, option], Crm.Input, Crm.Output,
            Crm.Messages.ErrorOutput) == 0;
    }
}

/// <summary>crm options: the preferences of this shell. They are saved in the user's configuration directory.</summary>
internal sealed class OptionsLevel(Crm crm) : Level(crm)
{
    private static readonly Dictionary<string, string> Defaults = new()
    {
        ["editor"] = "", ["output"] = "color", ["wait"] = "no",
    };

    public override string Name => "options";

    public override IReadOnlyList<string> Commands { get; } =
    [
        "show", "set", "wait", "editor", "output", "save", "reset", "add-quotes", "check-frequency", "check-mode",
        "colorscheme", "manage-children", "pager", "skill-level", "sort-elements", "user",
    ];

    private string File => Path.Combine(Crm.Services.Variable("XDG_CONFIG_HOME")
        ?? Path.Combine(Crm.Services.Variable("HOME") ?? "/root", ".config"), "buoy", "crm.conf");

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "show":
                foreach ((string name, string _) in Defaults.Where(s => a.Count == 0 || a.Contains(s.Key)))
                {
                    Crm.Output.Write($"{name} {Value(name)}\n");
                }

                return true;
            case "set":
                if (a.Count == 2)
                {
                    return Set(a[0].Split('.')[^1], a[1]);
                }

                return Usage(command, "option value", a.Count);
            case "wait" or "editor" or "output":
                return a.Count == 1 ? Set(command, a[0]) : Usage(command, "value", a.Count);
            case "reset":
                return Defaults.All(s => Set(s.Key, s.Value));
            case "save":
                Directory.CreateDirectory(Path.GetDirectoryName(File)!);
                System.IO.File.WriteAllLines(File, Defaults.Keys.Select(n => $"{n} {Value(n)}"));
                return true;
            default:
                return NotSupported(command);
        }
    }

    /// <summary>Loads the saved options.</summary>
    public void Load()
    {
        if (!System.IO.File.Exists(File))
        {
            return;
        }

        foreach (string[] line in System.IO.File.ReadLines(File).Select(l => l.Split(' ', 2)).Where(l => l.Length == 2))
        {
            Set(line[0], line[1]);
        }
    }

    private string Value(string name) => name switch
    {
        "wait" => Crm.Wait ? "yes" : "no",
        "output" => Crm.Messages.Colour ? "color" : "plain",
        _ => Crm.Editor,
    };

    private bool Set(string name, string value)
    {
        switch (name)
        {
            case "wait":
                Crm.Wait = CibBoolean.IsTrue(value);
                return true;
            case "output":
                Crm.Messages.Colour = value == "color-always" || (value == "color" && Crm.Services.HasColour());
                return true;
            case "editor":
                Crm.Editor = value;
                return true;
            default:
                Crm.Messages.Error(
                    $"options.set: there is no option '{name}': expected {string.Join(", ", Defaults.Keys)}");
                return false;
        }
    }
}

/// <summary>crm cib: shadow copies.</summary>
internal sealed class CibLevel(Crm crm) : Level(crm)
{
    public override string Name => "cib";

    public override IReadOnlyList<string> Commands { get; } =
        ["new", "use", "commit", "diff", "delete", "reset", "list", "import", "cibstatus"];

    public override bool IsLevel(string command) => command == "cibstatus";

    public override Level MakeLevel(string command) => new CibStatusLevel(Crm);

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "list":
                string directory = Path.GetDirectoryName(Crm.Services.ShadowFile("x"))!;
                if (Directory.Exists(directory))
                {
                    foreach (string file in Directory.EnumerateFiles(directory, "shadow.*"))
                    {
                        Crm.Output.Write(Path.GetFileName(file)["shadow.".Length..] + "\n");
                    }
                }

                return true;
            case "use":
                if (a.Count > 0 && a[0] != "live" && !File.Exists(Crm.Services.ShadowFile(a[0])))
                {
                    Crm.Messages.Error($"{a[0]}: no such shadow CIB");
                    return false;
                }

                Crm.Use(a.Count > 0 && a[0] != "live" ? a[0] : null);
                return true;
            case "new" or "reset" or "delete":
                return a.Count == 0 ? Usage(command, "name", 0) : Change(command, a);
            case "commit":
                string? name = a.Count > 0 ? a[0] : Crm.Copy;
                if (name is null)
                {
                    return Usage(command, "name", 0);
                }

                return Shadow(null, "-C", name, "--force");
            case "diff":
                return Crm.Copy is null ? Usage(command, "copy", 0) : Shadow(Crm.Copy, "-d");
            default:
                if (a.Count == 0)
                {
                    return Usage(command, "file", 0);
                }

                return Import(a[0], a.Count > 1 ? a[1] : null);
        }
    }

    /// <summary>Creates a shadow CIB from a file, which may be a saved scheduler input, and switches to it.</summary>
    private bool Import(string file, string? name)
    {
        name ??= Path.GetFileNameWithoutExtension(file);
        string copy = Crm.Services.ShadowFile(name);
        if (!File.Exists(file) || (File.Exists(copy) && !Crm.Force))
        {
            Crm.Messages.Error(File.Exists(file) ? $"{name} shadow CIB already exists" : $"{file}: no such file");
            return false;
        }

        File.Delete(Crm.Services.ShadowOrigin(name));
        string text = Buoy.Cib.CibFile.ReadText(file, InputFile.OpenRead);
        File.WriteAllText(copy, Buoy.Cib.CibDocument.Parse(text).ToXml());
        Crm.Use(name);
        Crm.Messages.Info($"{name} shadow CIB created");
        return true;
    }

    private bool Change(string command, IReadOnlyList<string> a)
    {
        string option = command switch { "reset" => "-r", "delete" => "-D", _ => a.Contains("empty") ? "-e" : "-c" };
        string[] force = command == "delete" || a.Contains("force") || Crm.Force ? ["--force"] : [];
        if (!Shadow(null, [option, a[0], .. force]))
        {
            return false;
        }

        if (command == "delete")
        {
            Crm.Use(Crm.Copy == a[0] ? null : Crm.Copy);
        }
        else
        {
            Crm.Use(a[0]);
        }

        Crm.Messages.Info($"{a[0]} shadow CIB {(command == "delete" ? "deleted" : "created")}");
        return true;
    }

    /// <summary>
    /// Runs crm_shadow. Its errors are always shown, its output only if <paramref name="active"/> names a shadow CIB.
    /// </summary>
    private bool Shadow(string? active, params string[] arguments)
    {
        ShellServices s = Crm.Services;
        var services = new ShellServices
        {
            Variable = n => n == "CIB_shadow" ? active : s.Variable(n), ControlSocket = s.ControlSocket,
            IsTerminal = () => false,
        };
        TextWriter output = active is null ? TextWriter.Null : Crm.Output;
        return new Tools.CrmShadow(services).Run(["-b", .. arguments], Crm.Input, output, Crm.Messages.ErrorOutput) is 0
            or 1;
    }
}
