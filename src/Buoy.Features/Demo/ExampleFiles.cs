using Buoy.Features.Demo.Lab;

namespace Buoy.Features.Demo;

/// <summary>The example files (examples/seed), carried in the program so that the demo runs from anywhere.</summary>
internal static class ExampleFiles
{
    /// <summary>Returns the example's haproxy.cfg, corosync.conf and cluster.crm.</summary>
    public static LabFiles Load(string corosync = "corosync.conf") =>
        new(Text("haproxy.cfg"), Text(corosync), Text("cluster.crm"));

    /// <summary>Returns all examples that the program carries, by name.</summary>
    public static IEnumerable<(string Name, string Text)> All() =>
        from resource in typeof(ExampleFiles).Assembly.GetManifestResourceNames().Order(StringComparer.Ordinal)
        where resource.StartsWith("seed/", StringComparison.Ordinal)
        let name = resource["seed/".Length..]
        select (name, Text(name));

    private static string Text(string name)
    {
        using var stream = typeof(ExampleFiles).Assembly.GetManifestResourceStream("seed/" + name)
            ?? throw new LabException($"the program carries no {name}");
        using var reader = new StreamReader(stream);
        return reader.ReadToEnd();
    }
}
