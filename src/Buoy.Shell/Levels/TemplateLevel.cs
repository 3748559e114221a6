using System.Text;
using Buoy.Linux.Processes;
using Buoy.Shell.Configure;
using Buoy.Shell.Recipes;

namespace Buoy.Shell.Levels;

/// <summary>
/// crm template. A configuration is a file in the user's directory that names templates and, after <c>%%</c>, the
/// parameters to fill in. It can be applied once it is complete.
/// </summary>
/// <param name="outer">
/// The <c>configure</c> session from which this level was entered. If it is null, the level opens its own session and
/// commits it at the end.
/// </param>
internal sealed class TemplateLevel(Crm crm, ConfigureSession? outer) : Level(crm)
{
    private ConfigureSession Session =>
        field ??= outer ?? new ConfigureSession(Crm.Source, Crm.Services, Crm.Messages) { Force = Crm.Force };

    private string? _loaded;

    public override string Name => "template";

    public override void Begin() => _ = Session;

    public override IReadOnlyList<string> Commands { get; } =
        ["list", "new", "load", "edit", "show", "apply", "delete"];

    private string DirectoryPath => RecipeBook.DirectoryPath(Crm, "templates");

    private IEnumerable<string> Configurations
    {
        get
        {
            if (!Directory.Exists(DirectoryPath))
            {
                return [];
            }

            return Directory.EnumerateFiles(DirectoryPath).Select(f => Path.GetFileName(f)!)
                .Order(StringComparer.Ordinal);
        }
    }

    public override bool End() => outer is not null || Session.Commit(force: false, implied: true);

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "list":
                if (a is not ["configs", ..])
                {
                    Crm.Output.Write("Templates:\n");
                    Crm.Columns(RecipeBook.All(Crm).Select(r => r.Name));
                }

                if (a is not ["templates", ..])
                {
                    Crm.Output.Write("\nConfigurations:\n");
                    Crm.Columns(Configurations);
                }

                return true;
            case "new":
                if (a.Count > 0)
                {
                    return New(a);
                }

                return Usage(command, "[config] template [template ...] [params name=value ...]", 0);
            case "apply":
                bool update = a is ["update", ..];
                return Chosen([.. a.SkipWhile(w => w is "update" or "replace")]) is { } name && Text(name) is { } text
                    && Session.Load([update ? "update" : "replace", "-"], new StringReader(text));
        }

        if (Chosen(a) is not { } config)
        {
            return false;
        }

        switch (command)
        {
            case "load":
                _loaded = config;
                return true;
            case "show":
                string? filled = Text(config);
                Crm.Output.Write(filled ?? "");
                return filled is not null;
            case "delete":
                if (config == _loaded && !a.Contains("force"))
                {
                    Crm.Messages.Error($"template.delete: {config} is loaded: delete {config} force");
                    return false;
                }

                File.Delete(Path.Combine(DirectoryPath, config));
                return true;
            default:
                if (!Crm.Services.IsTerminal())
                {
                    Crm.Messages.Info("edit needs a terminal");
                    return false;
                }

                return ExternalEditor.Edit(Crm.Editor, Path.Combine(DirectoryPath, config)) == 0;
        }
    }

    /// <summary>
    /// Returns the name of the given configuration, or else of the loaded one. Prints an error and returns null if
    /// there is no such configuration.
    /// </summary>
    private string? Chosen(IReadOnlyList<string> a)
    {
        string? name = a.Count > 0 ? a[0] : _loaded;
        if (name is null)
        {
            Crm.Messages.Error("template: no configuration is loaded: name one");
            return null;
        }

        if (!Configurations.Contains(name))
        {
            Crm.Messages.Error($"template: no configuration {name}: expected "
                + $"{string.Join(", ", Configurations.DefaultIfEmpty("one"))}");
            return null;
        }

        return name;
    }

    private bool New(IReadOnlyList<string> a)
    {
        IReadOnlyList<Recipe> all = RecipeBook.All(Crm);
        List<string> words = [.. a.TakeWhile(w => w != "params")];
        string config = words[0];
        if (words.Count == 1)
        {
            for (int n = 1; Configurations.Contains(config); n++)
            {
                config = $"{words[0]}-{n}";
            }
        }
        else
        {
            words.RemoveAt(0);
        }

        if (words.Find(w => all.All(r => r.Name != w)) is { } unknown)
        {
            Crm.Messages.Error($"template.new: no template {unknown}");
            return false;
        }

        if (config.Contains('/') || Configurations.Contains(config))
        {
            string reason = config.Contains('/')
                ? "no name for a file"
                : "there is a configuration of this name: delete it first";
            Crm.Messages.Error($"template.new: {config}: {reason}");
            return false;
        }

        var values = a.SkipWhile(w => w != "params").Skip(1).Select(p => p.Split('=', 2)).GroupBy(p => p[0])
            .ToDictionary(g => g.Key, g => g.Last().ElementAtOrDefault(1) ?? "");
        var text = new StringBuilder("# Write values behind the names that begin with %%.\n");
        foreach (Recipe r in words.Select(w => all.First(r => r.Name == w)))
        {
            Crm.Messages.Info($"pulling in template {r.Name}");
            text.Append($"\n%name {r.Name}\n# {r.About}\n");
            string defaultId = words.Count == 1 ? config : $"{config}-{r.Name}";
            foreach (RecipeParameter p in r.Parameters)
            {
                string? defaultValue = p.Name == "id" ? defaultId : p.Default;
                string value = values.GetValueOrDefault(p.Name) ?? defaultValue ?? "";
                text.Append($"# {p.About}{(p.Required ? " (required)" : "")}\n");
                text.Append($"%% {p.Name} {value}".TrimEnd()).Append('\n');
            }
        }

        Directory.CreateDirectory(DirectoryPath);
        File.WriteAllText(Path.Combine(DirectoryPath, config), text.ToString());
        _loaded = config;
        return true;
    }

    /// <summary>
    /// Returns the crm lines of a configuration. If the file has errors, prints them with their line numbers and
    /// returns null.
    /// </summary>
    private string? Text(string config)
    {
        IReadOnlyList<Recipe> all = RecipeBook.All(Crm);
        var parts = new List<(Recipe Recipe, Dictionary<string, string> Values)>();
        bool good = true;
        int number = 0;
        foreach (string line in File.ReadLines(Path.Combine(DirectoryPath, config)))
        {
            number++;
            string[] words = line.Split(' ', 3, StringSplitOptions.RemoveEmptyEntries);
            switch (words)
            {
                case ["%name", var name] when all.FirstOrDefault(r => r.Name == name) is { } r:
                    parts.Add((r, []));
                    break;
                case ["%%", var name, ..] when parts.Count > 0
                    && parts[^1].Recipe.Parameters.FirstOrDefault(p => p.Name == name) is { } p:
                    parts[^1].Values[name] = words.Length > 2 ? words[2].Trim() : "";
                    if (p.Required && words.Length < 3)
                    {
                        Crm.Messages.Error($"{number}: required parameter {name} not set");
                        good = false;
                    }

                    break;
                case [var first, ..] when first[0] != '#':
                    Crm.Messages.Error($"{number}: expected %name TEMPLATE or %% PARAMETER VALUE, found '{line}'");
                    good = false;
                    break;
            }
        }

        return good ? string.Concat(parts.Select(p => p.Recipe.Fill(p.Values))) : null;
    }
}
