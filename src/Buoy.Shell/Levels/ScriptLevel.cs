using System.Text.Json;
using System.Text.Json.Nodes;
using Buoy.Cib;
using Buoy.Shell.Configure;
using Buoy.Shell.Recipes;

namespace Buoy.Shell.Levels;

/// <summary>crm script: configures a whole service from a few parameters.</summary>
internal sealed class ScriptLevel(Crm crm) : Level(crm)
{
    public override string Name => "script";

    public override IReadOnlyList<string> Commands { get; } = ["list", "show", "verify", "run", "json"];

    public override bool Run(string command, IReadOnlyList<string> a)
    {
        switch (command)
        {
            case "list":
                List(a.Contains("names"));
                return true;
            case "json":
                return a.Count == 1 ? Json(a[0]) : Usage(command, "[\"command\",...]", a.Count);
        }

        if (a.Count == 0)
        {
            return Usage(command, "script", 0);
        }

        if (RecipeBook.All(Crm).FirstOrDefault(r => r.Name == a[0]) is not { } recipe)
        {
            Crm.Messages.Error($"script.{command}: Script not found: {a[0]}");
            return false;
        }

        if (command == "show")
        {
            Crm.Output.Write($"{recipe.Name} ({recipe.Category})\n{recipe.About}\n\n");
            foreach (RecipeParameter p in recipe.Parameters)
            {
                string standard = p.Default is { } d ? $" [{d}]" : "";
                Crm.Output.Write($"  {p.Name}{(p.Required ? " (required)" : "")}{standard}\n      {p.About}\n");
            }

            return true;
        }

        var values = a.Skip(1).Select(p => p.Split('=', 2)).GroupBy(p => p[0])
            .ToDictionary(g => g.Key, g => g.Last().ElementAtOrDefault(1) ?? "");
        bool dry = values.Remove("dry_run", out string? only) && CibBoolean.IsTrue(only);
        if (!ValidateValues(recipe, values))
        {
            return false;
        }

        if (command == "verify" || dry)
        {
            Crm.Output.Write("1. Configure cluster resources\n\n"
                + string.Concat(recipe.Fill(values).Split('\n', StringSplitOptions.RemoveEmptyEntries)
                    .Select(l => $"\t{l}\n")) + "\n");
            return true;
        }

        return ApplyRecipe(recipe, values);
    }

    private bool ValidateValues(Recipe recipe, Dictionary<string, string> values)
    {
        IReadOnlyList<string> faults = recipe.Faults(values);
        foreach (string fault in faults)
        {
            Crm.Messages.Error(fault);
        }

        return faults.Count == 0;
    }

    /// <summary>Loads the recipe, with the values filled in, into the configuration and commits it.</summary>
    private bool ApplyRecipe(Recipe recipe, Dictionary<string, string> values)
    {
        var session = new ConfigureSession(Crm.Source, Crm.Services, Crm.Messages) { Force = Crm.Force };
        if (!session.Load(["update", "-"], new StringReader(recipe.Fill(values)))
            || !session.Commit(false, implied: true))
        {
            return false;
        }

        Crm.Messages.Info($"{recipe.Name}: Configure cluster resources");
        return true;
    }

    private void List(bool names)
    {
        IReadOnlyList<Recipe> all = RecipeBook.All(Crm);
        if (names)
        {
            Crm.Output.Write(string.Concat(all.Select(r => r.Name + "\n").Order(StringComparer.Ordinal)));
            return;
        }

        foreach (var category in all.GroupBy(r => r.Category).OrderBy(g => g.Key, StringComparer.Ordinal))
        {
            Crm.Output.Write($"{category.Key}:\n\n"
                + string.Concat(category.Select(r => $"{r.Name,-16} {r.About}\n")) + "\n");
        }
    }

    /// <summary>
    /// The interface for programs. It takes ["list"], ["show",NAME] or ["verify"|"run",NAME,{VALUES}], and prints one
    /// JSON object per line, followed by "end".
    /// </summary>
    private bool Json(string text)
    {
        JsonArray? call = null;
        try
        {
            call = JsonNode.Parse(text) as JsonArray;
        }
        catch (JsonException)
        {
            // The error is reported below.
        }

        string? command = Text(call?.ElementAtOrDefault(0)), name = Text(call?.ElementAtOrDefault(1));
        List<Recipe> recipes = [.. RecipeBook.All(Crm).Where(r => command == "list" || r.Name == name)];
        if (command is not ("list" or "show" or "verify" or "run") || recipes.Count == 0)
        {
            Crm.Messages.Error("script.json: Expected [\"list\"], [\"show\",NAME] or "
                + "[\"verify\"|\"run\",NAME,{VALUES}]");
            return false;
        }

        bool good = true;
        foreach (Recipe r in recipes)
        {
            Dictionary<string, string> values = (call!.ElementAtOrDefault(2) as JsonObject)?
                .ToDictionary(v => v.Key, v => Text(v.Value) ?? "") ?? [];
            good &= command is "list" or "show" || ValidateValues(r, values);
            if (command == "run" && good)
            {
                good = ApplyRecipe(r, values);
            }

            JsonObject reply = command switch
            {
                "list" => new() { ["name"] = r.Name, ["shortdesc"] = r.About, ["category"] = r.Category },
                "show" => new()
                {
                    ["name"] = r.Name, ["shortdesc"] = r.About, ["category"] = r.Category,
                    ["parameters"] = new JsonArray([.. r.Parameters.Select(p => new JsonObject
                    {
                        ["name"] = p.Name, ["shortdesc"] = p.About, ["required"] = p.Required, ["value"] = p.Default,
                    })]),
                },
                "verify" => new() { ["shortdesc"] = r.About, ["text"] = good ? r.Fill(values) : null },
                _ => new() { ["shortdesc"] = r.About, ["rc"] = good ? 0 : 1 },
            };
            Crm.Output.Write(reply.ToJsonString() + "\n");
        }

        Crm.Output.Write("\"end\"\n");
        return good;
    }

    private static string? Text(JsonNode? node) => node is JsonValue v ? v.ToString() : null;
}
