using System.Collections.Immutable;
using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;

namespace Buoy.Repository.Tests;

/// <summary>
/// What compiled assemblies declare and what they refer to, by name. A lambda or a state machine counts as part of its
/// type, and nothing counts as its own caller. Code that only uncalled code calls shows once that has been deleted.
/// </summary>
internal sealed class Callers : ISignatureTypeProvider<string, object?>
{
    private static readonly Dictionary<short, OperandType> Operands = typeof(OpCodes).GetFields()
        .Select(static f => (OpCode)f.GetValue(null)!).ToDictionary(static o => o.Value, static o => o.OperandType);

    private readonly HashSet<string> _types = [], _used = [], _properties = [], _read = [];
    private readonly Dictionary<string, (string Type, string Name)> _methods = [];
    private MetadataReader _reader = null!;
    private string _type = "", _method = "";

    public Callers(IEnumerable<string> assemblies)
    {
        foreach (string path in assemblies)
        {
            using var file = new PEReader(File.OpenRead(path));
            _reader = file.GetMetadataReader();
            foreach (var type in _reader.TypeDefinitions)
            {
                Read(file, type);
            }

            if (file.PEHeaders.CorHeader!.EntryPointTokenOrRelativeVirtualAddress is not 0 and int entry)
            {
                (_type, _method) = ("", "");
                Use(MetadataTokens.EntityHandle(entry));
            }
        }
    }

    /// <summary>Types that no other refers to, and methods of the remaining types that nothing calls.</summary>
    /// <param name="others">More code whose calls count.</param>
    public SortedSet<string> Uncalled(Callers? others = null)
    {
        bool IsUsed(string key) => _used.Contains(key) || others?._used.Contains(key) == true;
        string[] types = [.. _types.Where(t => !IsUsed(t))];
        return new SortedSet<string>(
            [
                .. types.Where(t => !types.Any(outer => outer != t && IsWithin(t, outer))),
                .. _methods.Where(m => !IsUsed(m.Key) && !types.Any(t => IsWithin(m.Value.Type, t)))
                    .Select(static m => m.Value.Name),
            ],
            StringComparer.Ordinal);
    }

    /// <summary>Properties that nothing reads but the text that a record prints of itself.</summary>
    public IEnumerable<string> Unread() => _properties.Except(_read).Order(StringComparer.Ordinal);

    private static bool IsWithin(string type, string outer) =>
        type == outer || type.StartsWith(outer + "+", StringComparison.Ordinal);

    private void Read(PEReader file, TypeDefinitionHandle handle)
    {
        var type = _reader.GetTypeDefinition(handle);
        (_type, _method) = (Name(handle), "");
        bool written = !IsGenerated(type);

        // Constants and the members of an enum are copied to where they are used, which leaves no reference.
        bool mayBeCopied = type.GetFields().Select(f => _reader.GetFieldDefinition(f).Attributes).Any(static a =>
            a.HasFlag(FieldAttributes.Literal) && (a & FieldAttributes.FieldAccessMask) != FieldAttributes.Private);
        if (written && !mayBeCopied)
        {
            _types.Add(_type);
        }

        Use(type.BaseType);
        UseAttributes(type.GetCustomAttributes());
        foreach (var implemented in type.GetInterfaceImplementations())
        {
            Use(_reader.GetInterfaceImplementation(implemented).Interface);
        }

        foreach (var field in type.GetFields())
        {
            _reader.GetFieldDefinition(field).DecodeSignature(this, null);
        }

        var implementations = type.GetMethodImplementations()
            .Select(i => _reader.GetMethodImplementation(i).MethodBody).ToHashSet();
        foreach (var each in type.GetMethods())
        {
            var method = _reader.GetMethodDefinition(each);
            string name = _reader.GetString(method.Name);
            var signature = method.DecodeSignature(this, null);
            _method = Key(_type, name, signature);
            if (written && !implementations.Contains(each) && NeedsCaller(method, name, signature))
            {
                string parameters = string.Join(", ", signature.ParameterTypes.Select(Short));
                _methods[_method] = (_type, $"{_type}.{name}({parameters})");
            }

            if (written && name.StartsWith("get_", StringComparison.Ordinal)
                && !method.Attributes.HasFlag(MethodAttributes.Virtual))
            {
                _properties.Add(_method);
            }

            UseAttributes(method.GetCustomAttributes());
            if (method.RelativeVirtualAddress != 0)
            {
                UseBody(file.GetMethodBody(method.RelativeVirtualAddress));
            }
        }
    }

    private bool IsGenerated(TypeDefinition type) => _reader.GetString(type.Name).StartsWith('<')
        || Has(type.GetCustomAttributes(), "CompilerGeneratedAttribute", "GeneratedCodeAttribute")
        || (type.IsNested && IsGenerated(_reader.GetTypeDefinition(type.GetDeclaringType())));

    private bool NeedsCaller(MethodDefinition method, string name, MethodSignature<string> signature)
    {
        // Whoever calls an override or an implementation names the method of the base class or of the interface.
        bool dispatched = method.Attributes.HasFlag(MethodAttributes.Virtual)
            && !method.Attributes.HasFlag(MethodAttributes.Static)
            && (!method.Attributes.HasFlag(MethodAttributes.NewSlot)
                || method.Attributes.HasFlag(MethodAttributes.Final));

        // The language or the runtime asks for these.
        bool implied = name.StartsWith("remove_", StringComparison.Ordinal) || name == ".cctor"
            || (name == ".ctor" && signature.ParameterTypes.IsEmpty)
            || (method.ImplAttributes & MethodImplAttributes.CodeTypeMask) == MethodImplAttributes.Runtime;
        return !dispatched && !implied && !name.StartsWith('<') && !Has(method.GetCustomAttributes(),
            "CompilerGeneratedAttribute", "UnmanagedCallersOnlyAttribute", "ModuleInitializerAttribute");
    }

    private bool Has(CustomAttributeHandleCollection attributes, params string[] names) => attributes
        .Select(a => _reader.GetCustomAttribute(a).Constructor).Where(static c => c.Kind == HandleKind.MemberReference)
        .Select(c => _reader.GetMemberReference((MemberReferenceHandle)c).Parent)
        .Any(type => type.Kind == HandleKind.TypeReference
            && names.Contains(_reader.GetString(_reader.GetTypeReference((TypeReferenceHandle)type).Name)));

    private void UseAttributes(CustomAttributeHandleCollection attributes)
    {
        foreach (var attribute in attributes)
        {
            Use(_reader.GetCustomAttribute(attribute).Constructor);
        }
    }

    private void UseBody(MethodBodyBlock body)
    {
        if (!body.LocalSignature.IsNil)
        {
            _reader.GetStandaloneSignature(body.LocalSignature).DecodeLocalSignature(this, null);
        }

        foreach (var region in body.ExceptionRegions)
        {
            Use(region.CatchType);
        }

        var code = body.GetILReader();
        while (code.RemainingBytes > 0)
        {
            int first = code.ReadByte();
            var operand = Operands[(short)(first == 0xFE ? 0xFE00 | code.ReadByte() : first)];
            if (operand is OperandType.InlineMethod or OperandType.InlineField or OperandType.InlineType
                or OperandType.InlineTok)
            {
                Use(MetadataTokens.EntityHandle(code.ReadInt32()));
                continue;
            }

            int bytes = operand switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 * code.ReadInt32(),
                _ => 4,
            };
            code.Offset += bytes;
        }
    }

    /// <summary>Notes a reference; the name, if it is to a type.</summary>
    private string Use(EntityHandle handle)
    {
        if (handle.IsNil)
        {
            return "";
        }

        switch (handle.Kind)
        {
            case HandleKind.TypeDefinition:
                return UseType(Name((TypeDefinitionHandle)handle));
            case HandleKind.TypeReference:
                return UseType(Name((TypeReferenceHandle)handle));
            case HandleKind.TypeSpecification:
                return _reader.GetTypeSpecification((TypeSpecificationHandle)handle).DecodeSignature(this, null);
            case HandleKind.FieldDefinition:
                Use(_reader.GetFieldDefinition((FieldDefinitionHandle)handle).GetDeclaringType());
                break;
            case HandleKind.MethodDefinition:
                var method = _reader.GetMethodDefinition((MethodDefinitionHandle)handle);
                UseMethod(method.GetDeclaringType(), method.Name, method.DecodeSignature(this, null));
                break;
            case HandleKind.MethodSpecification:
                var generic = _reader.GetMethodSpecification((MethodSpecificationHandle)handle);
                generic.DecodeSignature(this, null);
                Use(generic.Method);
                break;
            case HandleKind.MemberReference:
                var member = _reader.GetMemberReference((MemberReferenceHandle)handle);
                if (member.GetKind() == MemberReferenceKind.Method)
                {
                    UseMethod(member.Parent, member.Name, member.DecodeMethodSignature(this, null));
                }
                else
                {
                    Use(member.Parent);
                }

                break;
        }

        return "";
    }

    private void UseMethod(EntityHandle type, StringHandle name, MethodSignature<string> signature)
    {
        // A method of List<int> is declared by List`1.
        string key = Key(Use(type).Split('[')[0], _reader.GetString(name), signature);
        if (key != _method)
        {
            _used.Add(key);
        }

        if (!_method.Contains(".PrintMembers`", StringComparison.Ordinal))
        {
            _read.Add(key);
        }
    }

    private string UseType(string name)
    {
        for (string type = name; !IsWithin(_type, type); type = type[..type.LastIndexOf('+')])
        {
            _used.Add(type);
            if (!type.Contains('+'))
            {
                break;
            }
        }

        return name;
    }

    private static string Key(string type, string name, MethodSignature<string> s) =>
        $"{s.ReturnType} {type}.{name}`{s.GenericParameterCount}({string.Join(',', s.ParameterTypes)})";

    private static string Short(string type) => Regex.Replace(type, @"\w+[.+]|`\d+", "");

    private string Name(TypeDefinitionHandle handle)
    {
        var type = _reader.GetTypeDefinition(handle);
        return (type.IsNested ? Name(type.GetDeclaringType()) + "+" : _reader.GetString(type.Namespace) + ".")
            + _reader.GetString(type.Name);
    }

    private string Name(TypeReferenceHandle handle)
    {
        var type = _reader.GetTypeReference(handle);
        return (type.ResolutionScope.Kind == HandleKind.TypeReference
            ? Name((TypeReferenceHandle)type.ResolutionScope) + "+" : _reader.GetString(type.Namespace) + ".")
            + _reader.GetString(type.Name);
    }

    public string GetTypeFromDefinition(MetadataReader reader, TypeDefinitionHandle handle, byte rawTypeKind) =>
        Use(handle);

    public string GetTypeFromReference(MetadataReader reader, TypeReferenceHandle handle, byte rawTypeKind) =>
        Use(handle);

    public string GetTypeFromSpecification(
        MetadataReader reader, object? genericContext, TypeSpecificationHandle handle, byte rawTypeKind) => Use(handle);

    public string GetGenericInstantiation(string genericType, ImmutableArray<string> typeArguments) =>
        $"{genericType}[{string.Join(',', typeArguments)}]";

    public string GetPrimitiveType(PrimitiveTypeCode typeCode) => typeCode.ToString();

    public string GetSZArrayType(string elementType) => elementType + "[]";

    public string GetArrayType(string elementType, ArrayShape shape) => $"{elementType}[{shape.Rank}]";

    public string GetByReferenceType(string elementType) => elementType + "&";

    public string GetPointerType(string elementType) => elementType + "*";

    public string GetPinnedType(string elementType) => elementType;

    public string GetModifiedType(string modifier, string unmodifiedType, bool isRequired) => unmodifiedType;

    public string GetFunctionPointerType(MethodSignature<string> signature) => "delegate*";

    public string GetGenericMethodParameter(object? genericContext, int index) => $"!!{index}";

    public string GetGenericTypeParameter(object? genericContext, int index) => $"!{index}";
}
