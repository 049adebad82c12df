import java.lang.reflect.Executable;
import java.lang.reflect.Member;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;

/** Prints a line of tab-separated facts for each public name of the classes that it is given. */
public class Names {
  private static void print(String name, List<String> facts) {
    String line = name + facts.stream().map(fact -> "\t" + fact).collect(Collectors.joining());
    System.out.println(line.replaceAll("\\b(io\\.shardbus|java\\.[a-z.]+)\\.", ""));
  }

  private static String signature(String name, Executable executable) {
    return Arrays.stream(executable.getGenericParameterTypes()).map(Type::getTypeName)
        .collect(Collectors.joining(", ", name + "(", ")"));
  }

  private static List<String> facts(Member member, Type result) {
    List<String> facts = new ArrayList<>(List.of(result.getTypeName()));
    if (Modifier.isStatic(member.getModifiers())) {
      facts.add("static");
    }
    if (member instanceof Executable executable) {
      if (executable.isVarArgs()) {
        facts.add("varargs");
      }
      // Adding a checked exception breaks callers, and so does removing one that they catch.
      for (Class<?> thrown : executable.getExceptionTypes()) {
        facts.addAll(List.of("throws " + thrown.getName(), "!catch " + thrown.getName()));
      }
    }
    return facts;
  }

  private static void list(Class<?> type) {
    List<String> facts = new ArrayList<>();
    for (Class<?> base = type; base != null; base = base.getSuperclass()) {
      if (base != type && base != Object.class) {
        facts.add("is " + base.getName());
      }
      Arrays.stream(base.getInterfaces()).forEach(one -> facts.add("is " + one.getName()));
    }
    if (Modifier.isFinal(type.getModifiers())) {
      facts.add("!no subclass");
    }
    for (Method method : type.getMethods()) {
      if (method.getDeclaringClass().getName().startsWith("io.shardbus") && !method.isBridge()) {
        print(signature(type.getName() + "." + method.getName(), method),
            facts(method, method.getGenericReturnType()));
        if (type.isInterface() && Modifier.isAbstract(method.getModifiers())) {
          facts.add("!" + method.getName());
        }
      }
    }
    for (var constructor : type.getConstructors()) {
      print(signature("new " + type.getName(), constructor), facts(constructor, type));
    }
    for (var field : type.getFields()) {
      print(type.getName() + "." + field.getName(), facts(field, field.getGenericType()));
    }
    print(type.getName(), facts);
  }

  public static void main(String[] names) throws ClassNotFoundException {
    for (String name : names) {
      Class<?> type = Class.forName(name, false, Names.class.getClassLoader());
      Class<?> outer = type.getEnclosingClass() == null ? type : type.getEnclosingClass();
      if (Modifier.isPublic(type.getModifiers() & outer.getModifiers())) {
        list(type);
      }
    }
  }
}
