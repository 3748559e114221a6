using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>Commands of the attribute manager (attrd_updater(8)); each says its arguments and its output.</summary>
public static class AttributeCommand
{
    /// <summary>
    /// Arguments <c>name</c>; <c>value</c> (absent: unset it; <c>value++</c> and <c>value+=N</c> count); <c>node</c>
    /// (default: this one); <c>delay</c> in ms: new dampening of the attribute; <c>keep</c>: only the dampening
    /// changes; <c>private</c>: never in the CIB, if the attribute is new; <c>set</c>: id of the attribute set.
    /// With <c>pattern</c> in place of the name: each attribute that matches.
    /// Answered when every member knows it.
    /// </summary>
    public const string Update = "attribute-update";

    /// <summary>
    /// Argument <c>name</c>. Output: JSON list of <see cref="AttributeValue"/>, a line per node that has a value;
    /// status <see cref="ControlStatus.NoSuchObject"/> where nobody ever set one.
    /// </summary>
    public const string Query = "attribute-query";

    /// <summary>All values that wait for the end of their dampening are written now.</summary>
    public const string Refresh = "attribute-refresh";
}

/// <summary>A node's value of an attribute.</summary>
public sealed record AttributeValue(string Host, string Value);

/// <summary>Source-generated JSON of the attribute commands.</summary>
[JsonSerializable(typeof(List<AttributeValue>))]
public sealed partial class AttributeJson : JsonSerializerContext;
