namespace Buoy.Cib;

/// <summary>An instance of a clone has the id of its primitive with a number, such as <c>haproxy:1</c>.</summary>
public static class ResourceIds
{
    /// <summary>Returns the primitive's id, as the configuration has it.</summary>
    public static string WithoutInstance(string id) => id.Split(':')[0];
}
