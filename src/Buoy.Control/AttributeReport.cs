using System.Text.Json.Serialization;

namespace Buoy.Control;

/// <summary>
/// The commands of the attribute manager (attrd_updater(8)), each documented with its arguments and its output.
/// </summary>
public static class AttributeCommand
{
    /// <summary>
    /// Sets the attribute <c>name</c>, or each one that matches <c>pattern</c>, to <c>value</c>. Without a value it is
    /// unset; <c>value++</c> and <c>value+=N</c> increment it. <c>node</c> defaults to this node. <c>delay</c> sets the
    /// dampening in ms, and with <c>keep</c> only the dampening changes. <c>private</c> keeps a new attribute out of
    /// the CIB. <c>set</c> is the id of the attribute set. The response comes when every member knows the change.
    /// </summary>
    public const string Update = "attribute-update";

    /// <summary>
    /// Reads the attribute <c>name</c>. The output is a JSON list of <see cref="AttributeValue"/>, with an entry for
    /// each node that has a value. The status is <see cref="ControlStatus.NoSuchObject"/> if it was never set.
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
